it('never accepts a token with a fixed expiry, such as a JWT, after that time', () => {
  const claims = { name: 'anna', expiresMs: 1_000, slides: false };
  const known = new KnownTokens({ issue: () => '', open: () => claims }, 1_000, () => 1_000);
  expect(() => known.openEvenIfExpired('token')).toThrow('invalid auth token');
});
