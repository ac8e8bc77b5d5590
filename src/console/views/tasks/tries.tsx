/** A row for each try, with its log lines and its error. */
import type { TaskTry } from '../../../domain/workflows/tries.ts';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { clock, duration, plural } from '../../parts/wording.ts';
import { shownAt } from '../../state/shown.ts';

const TRIES_SHOWN = 50;

const marks: Readonly<Record<TaskTry['status'], { readonly of: Glyph; readonly tone: string }>> = {
  completed: { of: 'completed', tone: 'dim' },
  failed: { of: 'failed', tone: 'bad' },
  running: { of: 'running', tone: 'accent' },
  unfinished: { of: 'cancelled', tone: 'dim' },
  unknown: { of: 'none', tone: 'dim' },
};

export function Tries({ tries, note }: { readonly tries: readonly TaskTry[]; readonly note: string | null }) {
  return (
    <section class="region">
      <header>
        <h2>Tries</h2>
        {tries.length > TRIES_SHOWN && <span>the latest {TRIES_SHOWN}</span>}
      </header>
      <ol class="tries" aria-label="Tries">
        {tries.slice(-TRIES_SHOWN).map((each) => (
          <Try key={`${each.number} ${each.step ?? ''}`} of={each} />
        ))}
      </ol>
      {note !== null && <p class="dim">{note}</p>}
    </section>
  );
}

function Try({ of }: { readonly of: TaskTry }) {
  const { step, number, status, startedAt, endedAt, error, log, omittedLines } = of;
  const name = `${step === null ? 'Attempt' : 'Try'} ${number}`;
  const at = startedAt ?? endedAt;
  return (
    <li>
      <Icon {...marks[status]} />
      <p>
        <b>{name}</b> {status === 'unknown' ? 'has only its log left' : status}
        {startedAt !== null && endedAt !== null && ` after ${duration(Math.max(0, endedAt - startedAt))}`}
      </p>
      <span class="dim">{at !== null && clock(at, shownAt.value)}</span>
      {error !== null && <p class="bad detail">{error}</p>}
      {log.length > 0 && (
        <div class="tail detail" role="group" aria-label={`Log of ${name.toLowerCase()}`} tabIndex={0}>
          <pre>
            {omittedLines > 0 && <i>{plural(omittedLines, 'earlier line')} left out</i>}
            {log.join('\n')}
          </pre>
        </div>
      )}
    </li>
  );
}
