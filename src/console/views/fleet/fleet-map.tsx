/** The fleet map: task types on the left, the leader in the middle, and agents on the right. */
import type { ComponentChildren } from 'preact';
import { sumOf } from '../../../lib/sum.ts';
import type { Overview } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { count } from '../../parts/wording.ts';
import { hrefOf, NEW_PAUSE } from '../../state/route.ts';
import { Flow } from './flow.tsx';
import { Kinds } from './kinds.tsx';
import { Members } from './members.tsx';
import { grainOf } from './stair.ts';
import { Works } from './works.tsx';

/** Relative row heights. */
const ROW = 29;
const NEEDS = 54;
/** Pixels that a row with two lines needs. */
const ROW_MIN = 35;

export function FleetMap({ fleet }: { readonly fleet: Overview }) {
  const { work, members, kinds, troubled, status } = fleet;
  const isLarge = kinds.length > 0;
  const needs = isLarge && troubled.length > 0 ? [NEEDS] : [];
  const receivers = isLarge ? kinds.map(() => ROW) : members.map(() => 1);
  const least = Math.max(work.length, isLarge ? 0 : members.length) * ROW_MIN;
  return (
    <section
      class={`map ${isLarge ? 'large' : ''}`}
      aria-label="Fleet map"
      style={{ '--least': `${least}px` }}
    >
      <WorkHead fleet={fleet} />
      <LeaderHead fleet={fleet} />
      {isLarge ? <KindsHead fleet={fleet} /> : <MembersHead fleet={fleet} />}
      <Works fleet={fleet} />
      <Flow
        fleet={fleet}
        works={work.map(() => 1)}
        members={[...needs, ...receivers]}
        skipped={needs.length}
      />
      <div class="spine" />
      {isLarge ? (
        <Kinds fleet={fleet} rows={[...needs, ...receivers]} />
      ) : (
        <Members fleet={fleet} hasLeader={status.has_leader} />
      )}
    </section>
  );
}

function WorkHead({ fleet }: { readonly fleet: Overview }) {
  const { pending, awaiting_approval: held } = fleet.status.tasks.by_status;
  const waiting = pending + held;
  return (
    <header>
      <b>
        Tasks
        {!fleet.is_past && (
          <small>
            <a class="accent" href={hrefOf({ view: 'limits', id: NEW_PAUSE })}>
              Pause…
            </a>
          </small>
        )}
      </b>
      <span>
        {waiting > 0 && (
          <>
            <i class="key" />
            {count(waiting)} waiting
          </>
        )}
      </span>
    </header>
  );
}

function LeaderHead({ fleet }: { readonly fleet: Overview }) {
  const { is_past: isPast, status } = fleet;
  const { leader } = status;
  return (
    <header class="who">
      <b class={leader === null ? 'bad' : ''}>
        <Icon of={leader === null ? 'none' : 'leader'} />
        {leader ?? 'no leader'}
      </b>
      <span>
        {leader === null
          ? `no tasks ${isPast ? 'were' : 'are'} assigned`
          : `${isPast ? 'assigned' : 'assigns'} the tasks`}
      </span>
    </header>
  );
}

function MembersHead({ fleet }: { readonly fleet: Overview }) {
  return (
    <Head title="Agents">
      <span>
        <i class="key capacity" />
        slots
      </span>
      {fleet.status.has_leader ? fleet.votes.length > 0 && <span>vote</span> : <span>score</span>}
    </Head>
  );
}

function KindsHead({ fleet }: { readonly fleet: Overview }) {
  const { kinds, status } = fleet;
  const grain = grainOf(kinds);
  const square = grain.agents * grain.slots;
  return (
    <Head title="Agents" note={`${count(status.agents.total)}, by kind`}>
      <span>
        <i class="key" />
        {count(sumOf(kinds, ({ running }) => running))} of {count(sumOf(kinds, ({ slots }) => slots))} slots
        {square > 1 && `, ${count(square)} per square`}
      </span>
    </Head>
  );
}

function Head({
  title,
  note,
  children,
}: {
  readonly title: string;
  readonly note?: string;
  readonly children: ComponentChildren;
}) {
  return (
    <header>
      <b>
        {title} {note !== undefined && <small>{note}</small>}
      </b>
      <span class="heads">{children}</span>
    </header>
  );
}
