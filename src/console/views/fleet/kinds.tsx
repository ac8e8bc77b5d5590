/** The right side of the fleet map for a large fleet: agents that need attention, then one row per kind of agent. */
import type { Overview } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { Squares, STEP } from '../../parts/squares.tsx';
import { clock, count, duration } from '../../parts/wording.ts';
import { ledgerNow } from '../../state/live.ts';
import { hrefOf } from '../../state/route.ts';
import { time } from '../../state/shown.ts';
import { pointing } from './rows.ts';
import { grainOf, stairOf, type Grain, type Kind, type Stair } from './stair.ts';

export function Kinds({ fleet, rows }: { readonly fleet: Overview; readonly rows: readonly number[] }) {
  const { kinds, troubled } = fleet;
  const grain = grainOf(kinds);
  return (
    <ol
      class="members"
      style={{ gridTemplateRows: rows.map((weight) => `minmax(0, ${weight}fr)`).join(' ') }}
    >
      {troubled.length > 0 && (
        <li class="needs">
          {troubled.map((group) => (
            <Troubled key={group.text} group={group} at={fleet.at} />
          ))}
        </li>
      )}
      {kinds.map((kind, row) => (
        <KindRow key={kind.name ?? ''} kind={kind} row={row} grain={grain} />
      ))}
    </ol>
  );
}

type Group = Overview['troubled'][number];

function Troubled({ group, at }: { readonly group: Group; readonly at: number }) {
  const { id, state, text, label, agents, slots, running } = group;
  const isDead = state === 'dead';
  const tone = isDead ? 'bad' : 'warn';
  const filter = id === null ? { state, ...(label === null ? {} : { text: label }) } : {};
  return (
    <a class={isDead && id !== null ? 'gone' : ''} href={hrefOf({ view: 'agents', id, filter })}>
      <Icon of={isDead ? 'dead' : 'suspect'} tone={tone} />
      <b>{text}</b>
      {agents === 1 && slots <= 5 ? (
        <Squares filled={isDead ? 0 : running} total={slots} isGone={isDead} />
      ) : (
        <i />
      )}
      <small class={tone}>{howOf(group, at)}</small>
    </a>
  );
}

function howOf({ state, agents, since, detail }: Group, at: number): string {
  if (agents > 1) return detail === null ? state : `${state}, ${detail}`;
  if (since === null) return state;
  if (state === 'dead') return `dead since ${clock(since, ledgerNow.value)}`;
  return time.value === 'stale'
    ? `suspect at ${clock(at, ledgerNow.value)}`
    : `no heartbeat for ${duration(ledgerNow.value - since)}`;
}

function KindRow({ kind, row, grain }: { readonly kind: Kind; readonly row: number; readonly grain: Grain }) {
  const { name, kinds, agents, slots, running } = kind;
  const free = slots - running;
  // A kind without a label is named after all its capabilities. Filter the list by the first.
  const filter = name === null ? {} : { text: name.split(', ')[0] ?? name };
  return (
    <li {...pointing('member', row)}>
      <a href={hrefOf({ view: 'agents', filter })}>
        <b>{name ?? `${count(kinds)} more kinds`}</b>
        <small>{count(agents)}</small>
      </a>
      <Texture stair={stairOf(kind, grain)} label={`${count(running)} of ${count(slots)} slots busy`} />
      <small>{free <= 0 && slots > 0 ? <b>full</b> : `${count(Math.max(0, free))} free`}</small>
    </li>
  );
}

function Texture({ stair, label }: { readonly stair: Stair; readonly label: string }) {
  const { columns, rows, blocks } = stair;
  const [width, height] = [columns * STEP, rows * STEP];
  return (
    <svg
      class="heap"
      width={width}
      height={height}
      viewBox={`0 0 ${width} ${height}`}
      role="img"
      aria-label={label}
    >
      {blocks.map(({ of, x, y, ...size }) => (
        <rect
          key={`${of}${y}`}
          x={x * STEP}
          y={y * STEP}
          width={size.width * STEP}
          height={size.height * STEP}
          fill={`url(#${of})`}
        />
      ))}
    </svg>
  );
}
