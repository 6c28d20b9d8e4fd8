// Writes the ustar format of POSIX, for regular files with short ASCII names.

const BLOCK_BYTES = 512;
const NAME_BYTES_MAX = 100;

function headerOf(name: string, bytes: number, timeMs: number): Buffer {
  if (name.length > NAME_BYTES_MAX || /[^!-~]/.test(name)) throw new RangeError(`${name} does not fit a tar header`);
  const header = Buffer.alloc(BLOCK_BYTES);
  const octal = (value: number, offset: number, width: number): void => {
    header.write(`${value.toString(8).padStart(width - 1, '0')}\0`, offset);
  };
  header.write(name, 0);
  octal(0o600, 100, 8);
  octal(0, 108, 8);
  octal(0, 116, 8);
  octal(bytes, 124, 12);
  octal(Math.floor(timeMs / 1_000), 136, 12);
  header.write('0', 156);
  header.write('ustar\x0000', 257);
  // The checksum counts its own field as spaces.
  header.fill(' ', 148, 156);
  octal(
    header.reduce((sum, byte) => sum + byte, 0),
    148,
    7,
  );
  return header;
}

export function tarOf(files: ReadonlyMap<string, string>, timeMs: number): Buffer {
  const blocks = [...files].flatMap(([name, text]) => {
    const data = Buffer.from(text);
    return [headerOf(name, data.length, timeMs), data, Buffer.alloc(-data.length & (BLOCK_BYTES - 1))];
  });
  return Buffer.concat([...blocks, Buffer.alloc(2 * BLOCK_BYTES)]);
}
