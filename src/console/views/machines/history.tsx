/** The events that an instance has taken, beside its chart. The selected one shows its data. */
import { useLayoutEffect, useRef } from 'preact/hooks';
import { indexText } from '../../../domain/base/task-index.ts';
import type { InstanceEvent, InstanceHistory } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { count, plural } from '../../parts/wording.ts';
import { useKeys } from '../../state/keys.ts';
import { go, route } from '../../state/route.ts';
import type { Diagram } from './diagram.ts';
import { EventData } from './event-data.tsx';
import { eventName, noMoveOf, whyNoEvent } from './event-names.ts';
import { moveOf } from './instance.ts';
import { OnlyTransitions, showsOnlyTransitions } from './only-transitions.tsx';
import { causeOf } from './lit.ts';
import { Change, Section, timeOf } from './machine-aside.tsx';

interface Props {
  readonly task: string;
  readonly diagram: Diagram;
  readonly history: InstanceHistory;
  /** Newest first. */
  readonly events: readonly InstanceEvent[];
  /** How many of them are listed. */
  readonly length: number;
  readonly selected: InstanceEvent | undefined;
  readonly onMore: () => void;
}

function select(event: InstanceEvent | undefined): void {
  go({ filter: { ...route.value.filter, event: String(event?.number ?? '') } }, false);
}

export function History({ task, diagram, history, events, length, selected, onMore }: Props) {
  const list = useRef<HTMLOListElement>(null);
  const index = selected === undefined ? -1 : events.indexOf(selected);
  const shown = events.slice(0, Math.max(length, index + 2));
  useKeys({ j: () => select(events[index + 1] ?? selected), k: () => select(events[index - 1]) });
  useLayoutEffect(() => {
    const [box, item] = [list.current, list.current?.querySelector<HTMLElement>('.last')];
    if (box === null || item === null || item === undefined) return;
    const least = item.offsetTop + item.offsetHeight - box.clientHeight;
    box.scrollTop = Math.min(item.offsetTop, Math.max(box.scrollTop, least));
  }, [selected?.number]);
  const earlier = (shown.at(-1)?.number ?? history.first) - history.first;
  const isFiltered = showsOnlyTransitions();
  const hasMore = isFiltered ? shown.length < events.length || history.next_cursor !== null : earlier > 0;
  const title = isFiltered ? 'newest first' : `${plural(events[0]?.number ?? 0, 'event')}, newest first`;
  return (
    <Section title="History" extra={<span>{title}</span>}>
      <OnlyTransitions />
      <ol class="steps history" ref={list}>
        {shown.map((event) => (
          <li
            key={event.number}
            class={`${event === selected ? 'last' : ''} ${noMoveOf(event) === null ? '' : 'ignored'}`}
          >
            <button
              aria-expanded={event === selected}
              onClick={() => select(event === selected ? undefined : event)}
            >
              <b class={event.error === undefined ? '' : 'bad'}>{nameOf(diagram, event)}</b>
              <time>{timeOf(event)}</time>
              <small>
                {noMoveOf(event) !== null ? (
                  <>
                    <Icon of="none" /> {noMoveOf(event)}
                  </>
                ) : (
                  <Change diagram={diagram} of={event} />
                )}
                {event.changed !== undefined && ` · ${indexText(event.changed)}`}
              </small>
            </button>
            {event === selected && <EventData task={task} of={event} />}
          </li>
        ))}
      </ol>
      {hasMore && (
        <button class="inline" onClick={onMore}>
          Show earlier{!isFiltered && ` (${count(earlier)})`}
        </button>
      )}
      {!hasMore && history.first > 1 && (
        <p class="dim">
          {plural(history.first - 1, 'earlier event is', 'earlier events are')} no longer kept.
        </p>
      )}
    </Section>
  );
}

/** For an address that names an event which is not among `events`. `onLoad` gets how many events must be loaded. */
export function MissingEvent({
  history,
  events,
  onLoad,
}: Pick<Props, 'history' | 'events'> & { readonly onLoad: (length: number) => void }) {
  const { event = '' } = route.value.filter;
  const latest = events[0]?.number ?? 0;
  const why = showsOnlyTransitions()
    ? 'is not among the loaded transitions'
    : whyNoEvent(Number(event), { first: history.first, latest });
  return (
    <p role="status">
      <Icon of="attention" tone="warn" /> Event {event} {why ?? 'is not loaded'}, so this is the latest state.{' '}
      {why === null && (
        <button class="inline" onClick={() => onLoad(latest - Number(event) + 1)}>
          Load it
        </button>
      )}
    </p>
  );
}

/** The chart knows an actor's name, where the event has only a generated id. */
function nameOf(diagram: Diagram, event: InstanceEvent): string {
  const isNamedByChart = event.type.startsWith('xstate.') && event.kind === 'actor';
  return (isNamedByChart ? causeOf(diagram, moveOf(diagram, event)) : null) ?? eventName(event);
}
