// The size of the city, which all processes of its benchmark share.

import { cellArea } from 'h3-js';
import { cellOf, type Position } from '../../../examples/dispatch/city-service.js';
import type { Credentials } from '../../../src/client/index.js';

/** The options of every client. They are plain data, because they travel between processes. */
export interface Access {
  readonly endpoints: string[];
  readonly tls?: { readonly ca: string };
  readonly credentials?: Credentials;
}

export interface Plan {
  readonly access: Access;
  readonly drivers: number;
  /** Requests a second. */
  readonly rides: number;
  readonly gateways: number;
  /** The drivers come online during this time, and then the requests begin. */
  readonly arrivalMs: number;
}

const DRIVERS_PER_CELL = 10;
const CENTRE: Position = [48.21, 16.37];
const METRES_PER_DEGREE = 111_195;

/** A square, whose points are given in metres from its south-west corner. */
export class Area {
  readonly sideMetres: number;

  constructor(drivers: number) {
    this.sideMetres = Math.sqrt((drivers / DRIVERS_PER_CELL) * cellArea(cellOf(CENTRE), 'm2'));
  }

  /** A point beyond an edge is reflected, so drivers who go straight stay spread evenly. */
  positionOf(eastMetres: number, northMetres: number): Position {
    const [lat, lng] = CENTRE;
    return [lat + this.#degrees(northMetres), lng + this.#degrees(eastMetres) / Math.cos((lat * Math.PI) / 180)];
  }

  randomPosition(): Position {
    return this.positionOf(Math.random() * this.sideMetres, Math.random() * this.sideMetres);
  }

  /** From the centre. */
  #degrees(metres: number): number {
    const side = this.sideMetres;
    const reflected = side - Math.abs((Math.abs(metres) % (2 * side)) - side);
    return (reflected - side / 2) / METRES_PER_DEGREE;
  }
}
