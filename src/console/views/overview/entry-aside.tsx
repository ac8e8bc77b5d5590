/** The sidebar of a historical overview: the events of the entry shown, and of those after and before it. */
import { isHousekeeping } from '../../../wire/views/housekeeping.ts';
import type { Entry } from '../../api/shapes.ts';
import { hrefOfSubject } from '../../parts/event-glyph.ts';
import { count, duration } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';
import { LineIcon } from './news.tsx';

/** Lines shown from the neighbouring entries, on each side. */
const AROUND = 4;
/** An entry with more lines than this shows details only for failures. */
const DETAILED = 4;

export function EntryAside({ sequence }: { readonly sequence: number }) {
  const { data, problem } = useFetched<{ readonly items: readonly Entry[] }>('entries', { limit: 20 });
  const entries = [...(data?.items ?? [])].sort((a, b) => a.sequence - b.sequence);
  const entry = entries.find((each) => each.sequence === sequence);
  const later = entries.filter((each) => each.sequence > sequence);
  const earlier = entries.filter((each) => each.sequence < sequence).reverse();
  const [next] = later;
  return (
    <>
      <section class="region entry">
        <header>
          <h2>Entry {count(sequence)}</h2>
          {entry !== undefined && (
            <span>
              {entry.leader}, term {entry.term}
            </span>
          )}
        </header>
        {problem !== null && <p class="dim">{problem}</p>}
        {entry !== undefined && <Sentence entry={entry} />}
      </section>
      {next !== undefined && entry !== undefined && (
        <Around
          title="After"
          note={next.at === entry.at ? 'immediately' : `${duration(next.at - entry.at)} later`}
          entries={later}
        />
      )}
      {earlier.length > 0 && <Around title="Before" entries={earlier} />}
    </>
  );
}

/** Without housekeeping. */
function linesOf({ lines }: Entry): Entry['lines'] {
  return lines.filter((line) => !isHousekeeping(line));
}

/** An entry's lines, failures first. */
function Sentence({ entry }: { readonly entry: Entry }) {
  const { lines_left_out: leftOut } = entry;
  const lines = linesOf(entry).toSorted((a, b) => Number(b.tone === 'bad') - Number(a.tone === 'bad'));
  return (
    <ol class="list">
      {lines.map((line) => {
        const href = hrefOfSubject(line.about);
        return (
          <li key={line.text}>
            <LineIcon line={line} />
            <p>
              {href === null ? line.text : <a href={href}>{line.text}</a>}
              {line.detail !== null && (lines.length <= DETAILED || line.tone === 'bad') && (
                <small>{line.detail}</small>
              )}
            </p>
          </li>
        );
      })}
      {leftOut > 0 && <li class="dim">and {count(leftOut)} more</li>}
    </ol>
  );
}

function Around({
  title,
  note,
  entries,
}: {
  readonly title: string;
  readonly note?: string;
  readonly entries: readonly Entry[];
}) {
  const lines = entries.flatMap(linesOf).slice(0, AROUND);
  return (
    <section class="region">
      <header>
        <h2>{title}</h2>
        {note !== undefined && <span>{note}</span>}
      </header>
      <ol class="list">
        {lines.map((line) => (
          <li key={`${line.sequence} ${line.text}`}>
            <LineIcon line={line} />
            <p>{line.text}</p>
            <time>
              <a href={hrefOf({ view: 'overview', at: line.sequence })}>{count(line.sequence)}</a>
            </time>
          </li>
        ))}
      </ol>
    </section>
  );
}
