export default { pageExtensions: ['mjs', 'js'] };
