// Removes secrets from text that leaves the member. The server logs none by design; this covers what it quotes from
// elsewhere, such as a URL in the error of an object store.

const REDACTED = '[redacted]';
const SECRET_NAME = /password|passwd|secret|token|credential|signature|authorization|^values?$/i;
const URL_CREDENTIALS = /(:\/\/)[^\s/]*@/g;
const URL_QUERY = /(:\/\/[^\s?"]{0,2048}\?)[^\s"]*/g;
const JSON_WEB_TOKEN = /\beyJ[\w-]+\.[\w-]+\.[\w-]*/g;

export const redactText = (text: string): string =>
  text.replace(URL_CREDENTIALS, `$1${REDACTED}@`).replace(URL_QUERY, `$1${REDACTED}`).replace(JSON_WEB_TOKEN, REDACTED);

/** `line` is a JSON object. */
export function redactLogLine(line: string): string {
  const redact = (name: string, value: unknown): unknown => {
    if (SECRET_NAME.test(name)) return REDACTED;
    return typeof value === 'string' ? redactText(value) : value;
  };
  return JSON.stringify(JSON.parse(line), redact);
}
