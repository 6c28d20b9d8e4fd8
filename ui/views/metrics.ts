// The Metrics view: every chart, for up to the last hour.

import { fetchHistory } from '../api/diagnostics.js';
import { Charts, MINUTES, minutesCovering } from '../components/charts.js';
import { h } from '../components/dom.js';
import { MEASURES } from '../components/measures.js';
import { quiet, tabs, toolbar } from '../components/widgets.js';
import { duration } from '../model/format.js';
import { urlOf } from '../shell/url.js';
import type { View } from '../shell/view.js';

const GROUPS = {
  Requests: [
    MEASURES.reads,
    MEASURES.readMedian,
    MEASURES.readTail,
    MEASURES.writes,
    MEASURES.writeMedian,
    MEASURES.writeTail,
    MEASURES.failures,
  ],
  Machines: [MEASURES.sync, MEASURES.roundTrip, MEASURES.loopDelay, MEASURES.busy, MEASURES.memory],
  Data: [MEASURES.size, MEASURES.keys, MEASURES.leases, MEASURES.watchers, MEASURES.slowWatchers],
};

export const metrics: View = {
  name: 'metrics',
  title: 'Metrics',
  everyMs: 10_000,
  open({ render, signal, params }) {
    const charts = new Charts(signal);
    return async () => {
      const history = await fetchHistory();
      const minutes = MINUTES.find((one) => String(one) === params.get('minutes')) ?? minutesCovering(history);
      const interval = duration(history.intervalMs);
      render(
        toolbar(
          tabs(
            'Time range',
            MINUTES.map((one) => [`${one} minutes`, urlOf('metrics', { minutes: one }), one === minutes]),
          ),
          quiet(
            history.endMs === 0
              ? `The first samples appear ${interval} after the members start.`
              : `One sample every ${interval}, since each member last started.`,
          ),
        ),
        Object.entries(GROUPS).map(([name, measures]) => [h('h2', {}, name), charts.places(...measures)]),
      );
      charts.draw(history, minutes);
    };
  },
};
