// Loads the printer for a value of --write-out.

import type { Printer } from './printer.js';

/** Returns undefined for an unknown format. */
export async function createPrinter(format: string, hex: boolean): Promise<Printer | undefined> {
  switch (format) {
    case 'simple':
      return new (await import('./simple.js')).SimplePrinter(hex);
    case 'fields':
      return new (await import('./fields.js')).FieldsPrinter();
    case 'json':
      return new (await import('./json.js')).JsonPrinter(hex);
    case 'table':
      return new (await import('./table.js')).TablePrinter();
    case 'protobuf':
      return new (await import('./protobuf.js')).ProtobufPrinter();
    default:
      return undefined;
  }
}
