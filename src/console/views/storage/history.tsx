/** How far the ended runs reach back, and what the archive holds. */
import { byteSize } from '../../../lib/byte-size.ts';
import { clock, count, duration } from '../../parts/wording.ts';
import { overview } from '../../state/shown.ts';

export function History() {
  const { history, archive } = overview.value?.status ?? {};
  if (history === undefined && archive === undefined) return null;
  const facts = archive && {
    'Runs in the archive': count(archive.runs),
    'Keys in the archive': count(archive.keys),
    'Size of the archive': byteSize(archive.bytes),
  };
  return (
    <section aria-label="History">
      <h2>History</h2>
      {history !== undefined && (
        <p>
          <b>{duration(history.reach_ms)}</b> of ended runs, since{' '}
          {clock(history.since, history.since + history.reach_ms)}
        </p>
      )}
      {facts !== undefined && (
        <dl>
          {Object.entries(facts).map(([what, value]) => (
            <div key={what}>
              <dt class="dim">{what}</dt>
              <dd>{value}</dd>
            </div>
          ))}
        </dl>
      )}
    </section>
  );
}
