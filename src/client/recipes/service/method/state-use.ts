// What one run of a method has used of its cell's state: the comparisons that it costs, and the space that it takes.

export interface Size {
  readonly values: number;
  readonly bytes: number;
}

export class StateUse {
  /** The keys that it has looked up, and that the commit compares one by one. */
  comparedLookups = 0;
  /** The keys that its iterations have passed. */
  passedKeys = 0;
  /** The size of the state with the writes of the earlier runs in its commit. */
  readonly initialSize: Size;
  /** The same with the writes of this run. */
  size: Size;

  constructor(initialSize: Size) {
    this.initialSize = initialSize;
    this.size = initialSize;
  }
}
