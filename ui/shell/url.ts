// The URL fragment holds the view and its parameters, as in `#keys?prefix=config/`, so every screen can be shared.

export type Params = Readonly<Record<string, string | number | readonly string[] | undefined>>;

export function urlOf(view: string, params: Params = {}): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params))
    for (const one of [value ?? []].flat()) query.append(name, String(one));
  const text = query.toString().replaceAll('%2F', '/');
  return text === '' ? `#${view}` : `#${view}?${text}`;
}

export function currentUrl(): { readonly view: string; readonly params: URLSearchParams } {
  const [, view = '', query] = /^#?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  return { view, params: new URLSearchParams(query) };
}

/** Opens a view, or loads it again if it is open. */
export function go(view: string, params: Params): void {
  const before = location.hash;
  location.hash = urlOf(view, params);
  if (location.hash === before) dispatchEvent(new HashChangeEvent('hashchange'));
}
