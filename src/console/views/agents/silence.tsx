/** The time since an agent's last heartbeat, counted up locally between updates. */
import { useMemo } from 'preact/hooks';
import type { Agent } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { clock, duration } from '../../parts/wording.ts';
import { now } from '../../state/live.ts';
import { overview, shownAt } from '../../state/shown.ts';
import { glyphOf, isGone, noteOf, toneOf } from './wording.ts';

/** Counts up only for a missing agent, since a live one sends heartbeats more often than it is polled. */
function useSilence(agent: Agent): number | null {
  const { heard_ms_ago: ms, state } = agent;
  const since = useMemo(() => Date.now() - (ms ?? 0), [agent]);
  if (ms === null) return null;
  return state === 'alive' || state === 'draining' ? ms : Math.max(ms, now.value - since);
}

export function Silence({ of }: { readonly of: Agent }) {
  const ms = useSilence(of);
  if (ms === null) return null;
  return (
    <span class={of.state === 'suspect' ? 'warn' : ''}>
      {ms < 1_000 ? `${(ms / 1_000).toFixed(1)} s` : duration(ms, true)}
    </span>
  );
}

export function Standing({ of, hasGlyph = false }: { readonly of: Agent; readonly hasGlyph?: boolean }) {
  const note = noteOf(of, useSilence(of));
  const tone = isGone(of) || of.state === 'suspect' ? toneOf(of) : '';
  return (
    <span class={tone}>
      {hasGlyph && <Icon of={glyphOf(of)} tone={toneOf(of)} />} {note}
      {of.state === 'alive' && isMentioned(of) && <span class="warn">, needs attention</span>}
      {of.state === 'dead' && sinceText(of)}
    </span>
  );
}

function isMentioned({ agent_id: id }: Agent): boolean {
  const { reasons = [], attention = [] } = overview.value ?? {};
  return [...reasons, ...attention].some(({ names }) => names.includes(id));
}

/** The time of death from the overview, if the agent is listed there. */
function sinceText({ agent_id: id }: Agent): string {
  const { members = [], troubled = [] } = overview.value ?? {};
  const since = [...members, ...troubled].find((each) => each.id === id)?.since ?? null;
  return since === null ? '' : ` since ${clock(since, shownAt.value)}`;
}
