/** How far the ended runs reach back, and what the archive holds. */
import { clock, count, duration } from '../../parts/wording.ts';
import { overview, shownAt } from '../../state/shown.ts';

export function History() {
  const { history, archive } = overview.value?.status ?? {};
  if (history === undefined && archive === undefined) return null;
  const facts = archive && {
    'Runs in the archive': count(archive.runs),
    'Keys in the archive': count(archive.keys),
  };
  return (
    <section aria-label="History">
      <h2>History</h2>
      {history !== undefined && (
        <p>
          <b>{duration(shownAt.value - history.since)}</b> of ended runs, since{' '}
          {clock(history.since, shownAt.value)}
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
