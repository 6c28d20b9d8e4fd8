// Geographic positions and distances.

import type { Position } from './city-service.js';

/** A position in degrees (WGS 84). */
export interface Place {
  readonly latitude: number;
  readonly longitude: number;
}

export const positionOf = ({ latitude, longitude }: Place): Position => [latitude, longitude];

/** The distance in degrees of latitude. The flat approximation is accurate enough within a city. */
export const distance = (a: Place, b: Place): number =>
  Math.hypot(a.latitude - b.latitude, (a.longitude - b.longitude) * Math.cos((a.latitude * Math.PI) / 180));
