// Makes a member's decisions independent of the machine's speed and load.

type Callback = (...args: unknown[]) => void;

/**
 * From now on the clocks advance only when a timer fires, and the process appears idle. So the member never finds a
 * blocking call slow or itself busy, which would change how it reads and writes.
 *
 * Returns a function that stops the clocks for good. No timer fires after it, even if it was already running.
 */
export function controlClock(): () => void {
  const [realMonotonicMs, realWallMs] = [performance.now.bind(performance), Date.now];
  let [monotonicMs, wallMs] = [realMonotonicMs(), realWallMs()];
  let isStopped = false;
  performance.now = () => monotonicMs;
  Date.now = () => wallMs;
  performance.eventLoopUtilization = () => ({ idle: 0, active: 0, utilization: 0 });
  process.cpuUsage = () => ({ user: 0, system: 0 });

  const controlled =
    (start: (callback: Callback, ms?: number) => NodeJS.Timeout) =>
    (callback: Callback, ms?: number, ...args: unknown[]): NodeJS.Timeout =>
      start(() => {
        if (isStopped) return;
        [monotonicMs, wallMs] = [realMonotonicMs(), realWallMs()];
        callback(...args);
      }, ms);
  globalThis.setTimeout = controlled(setTimeout) as typeof setTimeout;
  globalThis.setInterval = controlled(setInterval) as typeof setInterval;
  return () => {
    isStopped = true;
  };
}
