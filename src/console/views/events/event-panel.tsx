/** The detail panel of an event: its causes, its consequences, and its JSON on the event stream. */
import type { Line } from '../../api/shapes.ts';
import { colourOf, glyphOf, hrefOfSubject } from '../../parts/event-glyph.ts';
import { Icon } from '../../parts/icon.tsx';
import { Panel } from '../../parts/panel.tsx';
import { clock, clockWithMs, count, duration } from '../../parts/wording.ts';
import { useEntries } from '../../state/entries.ts';
import { hrefOf } from '../../state/route.ts';
import { shownAt } from '../../state/shown.ts';
import { Subject } from '../votes/approval.tsx';
import { relatedTo, sequenceOf } from './rows.ts';
import { useSent } from './sent.ts';
import { voteIn } from './vote-subjects.tsx';

/** Number of surrounding entries searched for related events. */
const AROUND = 80;

/** `id` is the row's id, and `known` the list's data for it, if any. */
export function EventPanel({ id, known }: { readonly id: string; readonly known: Line | null }) {
  const sequence = sequenceOf({ id });
  const entries = useEntries(sequence, AROUND);
  const entry = entries.find((each) => each.sequence === sequence);
  const written = entry?.lines[Number(id.split('.')[1])];
  const line = written !== undefined && (known === null || known.kind === written.kind) ? written : known;
  if (line === null) return <Panel title={`Entry ${count(sequence)}`} />;
  const lines = entries.flatMap((each) => each.lines);
  const index = lines.indexOf(line);
  const causes = relatedTo(line, lines.slice(0, Math.max(0, index)).reverse()).toReversed();
  const vote = voteIn(line);
  const href = hrefOfSubject(line.about);
  return (
    <Panel
      title={line.text}
      state={
        <span class="dim">
          <code>{line.kind}</code>, {clock(line.at, shownAt.value)}, entry {count(sequence)}
          {entry !== undefined && `, by ${entry.leader}`}
        </span>
      }
      actions={
        <a class="button" href={hrefOf({ view: 'overview', at: sequence })}>
          <Icon of="past" />
          View fleet at this time
        </a>
      }
    >
      <section class="region">
        <header>
          <h2>{causes.length > 0 ? 'Leading up to this event' : 'Event'}</h2>
          {href !== null && <a href={href}>Open the {line.about?.kind}</a>}
        </header>
        <ol class="steps">
          {causes.map((each) => (
            <Step key={`${each.sequence} ${each.text}`} of={each} />
          ))}
          <Step of={line} isLast />
        </ol>
        {vote !== null && <Subject key={vote} id={vote} />}
      </section>
      <Followers of={line} lines={index < 0 ? [] : lines.slice(index + 1)} />
      <Sent of={line} />
    </Panel>
  );
}

function Step({ of, isLast = false }: { readonly of: Line; readonly isLast?: boolean }) {
  const { at, text, detail } = of;
  return (
    <li class={isLast ? 'last' : ''}>
      <time>{clockWithMs(at)}</time>
      <p>
        {isLast ? <b>{text}</b> : text}
        {detail !== null && <small>{detail}</small>}
      </p>
    </li>
  );
}

function Followers({ of, lines }: { readonly of: Line; readonly lines: readonly Line[] }) {
  const related = relatedTo(of, lines);
  const last = related.at(-1);
  if (last === undefined) return null;
  return (
    <section class="region">
      <header>
        <h2>Related later events</h2>
        <span>all within {duration(last.at - of.at)}</span>
      </header>
      <ol class="list">
        {related.map((each) => (
          <li key={`${each.sequence} ${each.text}`}>
            <Icon of={glyphOf(each)} tone={colourOf(each)} />
            <p>
              {each.text}
              {each.detail !== null && <small>{each.detail}</small>}
            </p>
            <time>+{duration(each.at - of.at)}</time>
          </li>
        ))}
      </ol>
    </section>
  );
}

function Sent({ of }: { readonly of: Line }) {
  const text = useSent(of);
  if (text === null) return null;
  return (
    <section class="region">
      <header>
        <h2>Event JSON</h2>
      </header>
      <pre tabIndex={0}>{text}</pre>
    </section>
  );
}
