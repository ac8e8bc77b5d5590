/** The sections beside any chart: the selected state, past and possible transitions, and instances to open. */
import type { ComponentChildren } from 'preact';
import { Icon } from '../../parts/icon.tsx';
import { clock, clockWithMs } from '../../parts/wording.ts';
import { shownAt } from '../../state/shown.ts';
import type { Arrow, Diagram } from './diagram.ts';
import { wordsOf } from './labels.ts';
import { causeOf, labelOf, nextOf, type Move } from './lit.ts';

export interface Offer {
  readonly id: string;
  readonly name: string;
  readonly note: string;
}

interface SectionProps {
  readonly title: string;
  /** Shown at the right of the title. */
  readonly extra?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Section({ title, extra, children }: SectionProps) {
  return (
    <section class="region">
      <header>
        <h2>{title}</h2>
        {extra}
      </header>
      {children}
    </section>
  );
}

export function labelsOf(diagram: Diagram, states: readonly string[]): string {
  return states.map((id) => labelOf(diagram, id)).join(', ');
}

export function Moves(props: {
  readonly diagram: Diagram;
  readonly of: readonly Move[];
  readonly none: string;
  readonly title?: string;
}) {
  const { diagram, of, none, title = 'Transitions' } = props;
  return (
    <Section title={title} extra={<span>newest first</span>}>
      {of.length === 0 && <p class="dim">{none}</p>}
      <ol class="steps">
        {of.map((move, index) => (
          <li key={of.length - index} class={index === 0 ? 'last' : ''}>
            <time>{timeOf(move)}</time>
            <p>
              <Change diagram={diagram} of={move} />
              <small>
                {move.detail ??
                  causeOf(diagram, move) ??
                  (diagram.isUsers ? move.event : wordsOf(move.event))}
              </small>
            </p>
          </li>
        ))}
      </ol>
    </Section>
  );
}

/** Regions that did not change are left out. */
export function Change({
  diagram,
  of: { from, to },
}: {
  readonly diagram: Diagram;
  readonly of: Pick<Move, 'from' | 'to'>;
}) {
  const left = from.filter((id) => !to.includes(id));
  const entered = to.filter((id) => !from.includes(id));
  return (
    <>
      {left.length > 0 && (
        <>
          {labelsOf(diagram, left)} <Icon of="on" label="to" />{' '}
        </>
      )}
      {entered.length === 0 && 'stayed in '}
      <b>{labelsOf(diagram, entered.length === 0 ? to : entered) || 'its only state'}</b>
    </>
  );
}

/** A time of today is shown with milliseconds, a time of another day with its day. */
export function timeOf({ at }: Pick<Move, 'at'>): string {
  const now = shownAt.value;
  return clock(at, now) === clock(at, at) ? clockWithMs(at) : clock(at, now);
}

export function Next({ diagram, states }: { readonly diagram: Diagram; readonly states: readonly string[] }) {
  return (
    <Section title="Possible next states">
      <Exits {...{ diagram, states }} />
    </Section>
  );
}

function Exits({ diagram, states }: { readonly diagram: Diagram; readonly states: readonly string[] }) {
  const next = nextOf(diagram, states).filter(({ from, to }) => from !== to);
  const whenOf = ({ transitions }: Arrow): string =>
    transitions
      .map(({ label, condition }) => (condition === null ? label : `${label}, ${condition}`))
      .join('; ');
  if (next.length === 0) return <p class="dim">No transition leaves this state.</p>;
  return (
    <ol class="list">
      {next.map((arrow) => (
        <li key={`${arrow.from} ${arrow.to}`}>
          <Icon of="on" />
          <p>
            {labelOf(diagram, arrow.to)}
            <small>{whenOf(arrow)}</small>
          </p>
        </li>
      ))}
    </ol>
  );
}

/** `close`: the address without the selection. */
export function SelectedState(props: {
  readonly diagram: Diagram;
  readonly id: string;
  readonly close: string;
}) {
  const { diagram, id, close } = props;
  const description = diagram.nodes.get(id)?.description ?? null;
  return (
    <Section title={`State: ${labelOf(diagram, id)}`} extra={<a href={close}>Clear selection</a>}>
      {description !== null && <p class="about">{description}</p>}
      <Exits diagram={diagram} states={[id]} />
    </Section>
  );
}

interface OffersProps {
  readonly title: string;
  /** Null until loaded. */
  readonly of: readonly Offer[] | null;
  readonly open: string | null;
  readonly hrefOf: (id: string) => string;
  /** A link to the full list. */
  readonly all?: ComponentChildren;
}

export function Offers({ title, of, open, hrefOf, all }: OffersProps) {
  return (
    <Section title={title} extra={all}>
      {of?.length === 0 && <p class="dim">None.</p>}
      <ol class="list offers">
        {of?.map(({ id, name, note }) => (
          <li key={id}>
            <Icon of={id === open ? 'leader' : 'pending'} tone={id === open ? 'accent' : 'dim'} />
            <a href={hrefOf(id)} aria-current={id === open ? 'true' : undefined}>
              {name}
            </a>
            <small>{note}</small>
          </li>
        ))}
      </ol>
    </Section>
  );
}
