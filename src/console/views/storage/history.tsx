/** How far the ended runs reach back. */
import { clock, duration } from '../../parts/wording.ts';
import { overview } from '../../state/shown.ts';

export function History() {
  const { history } = overview.value?.status ?? {};
  if (history === undefined) return null;
  const { since, reach_ms: reachMs } = history;
  return (
    <section aria-label="History">
      <h2>History</h2>
      <p>
        <b>{duration(reachMs)}</b> of ended runs, since {clock(since, since + reachMs)}
      </p>
    </section>
  );
}
