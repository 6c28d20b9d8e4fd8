// Loads the printer for a value of --write-out.

import type { Printer, PrinterOptions } from './printer.js';

/** Returns undefined for an unknown format. */
export async function createPrinter(format: string, options: PrinterOptions): Promise<Printer | undefined> {
  switch (format) {
    case 'simple':
      return new (await import('./simple.js')).SimplePrinter(options);
    case 'fields':
      return new (await import('./fields.js')).FieldsPrinter(options);
    case 'json':
      return new (await import('./json.js')).JsonPrinter(options.hex, options.version);
    case 'table':
      return new (await import('./table.js')).TablePrinter(options.version);
    case 'protobuf':
      return new (await import('./protobuf.js')).ProtobufPrinter();
    default:
      return undefined;
  }
}
