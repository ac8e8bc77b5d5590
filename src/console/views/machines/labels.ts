/** The texts of a statechart. A label that the chart gives always wins. Users' names stay as written, and ours become words. */
import {
  actorNameOf,
  type ChartActor,
  type ChartEdge,
  type ChartGraph,
  type ChartState,
} from '../../../lib/chart-graph.ts';
import { duration } from '../../parts/wording.ts';

type Labelled = Pick<ChartGraph, 'labels'> & { readonly isUsers: boolean };

function shown({ isUsers }: Labelled, name: string): string {
  return isUsers ? name : wordsOf(name);
}

/** `awaitingVote`, `AWAITING_VOTE` and `awaiting.vote` become "awaiting vote". Text with spaces is left unchanged. */
export function wordsOf(name: string): string {
  if (!/^[A-Za-z][\w.]*$/.test(name)) return name;
  const words = name.replaceAll(/([a-z\d])([A-Z])/g, '$1 $2').replaceAll(/[._]+/g, ' ');
  return words.trim().toLowerCase();
}

/** Ignores inherited properties, because a state may be named `constructor`. */
function given({ labels }: Labelled, part: 'states' | 'events' | 'guards', name: string): string | undefined {
  const texts = labels?.[part] ?? {};
  return Object.hasOwn(texts, name) ? texts[name] : undefined;
}

export function stateLabel(chart: Labelled, { id, key, label }: ChartState): string {
  return label ?? given(chart, 'states', id) ?? shown(chart, key);
}

export function actorLabel(actor: ChartActor): string {
  const { kind, type } = actor;
  if (kind === 'vote') return 'asks for a vote';
  return `runs ${(kind === 'task' ? type : undefined) ?? actorNameOf(actor)}`;
}

/** `actors`: those of the state that the edge leaves. */
export function eventLabel(chart: Labelled, edge: ChartEdge, actors: readonly ChartActor[]): string {
  const { on, trigger, delayMs } = edge;
  const label = edge.label ?? given(chart, 'events', on);
  if (label !== undefined) return label;
  const watched = actors.find(({ id }) => on === `xstate.snapshot.${id}`);
  if (watched !== undefined) return `${shown(chart, actorNameOf(watched))} changed`;
  if (on === 'xstate.route') return 'route';
  if (trigger === undefined) return on === '*' ? 'any other event' : shown(chart, on);
  const name = on.slice(trigger.length + 1);
  if (trigger === 'always') return 'at once';
  if (trigger === 'after')
    return `after ${delayMs === undefined ? shown(chart, name) : duration(delayMs).replace('.0 ', ' ')}`;
  if (name === '') return 'when finished';
  const isVote = actors.some(({ id, src, kind }) => kind === 'vote' && (id === name || src === name));
  if (isVote) return trigger === 'done' ? 'approved' : 'not approved';
  return `${shown(chart, name)} ${trigger === 'done' ? 'done' : 'failed'}`;
}

/** When the edge is taken, or null if always. `siblings`: all edges of its state, in the order in which they are tried. */
export function conditionLabel(
  chart: Labelled,
  edge: ChartEdge,
  siblings: readonly ChartEdge[],
): string | null {
  const { on, guard } = edge;
  if (guard === null)
    return siblings.some((each) => each.on === on && each.guard !== null) ? 'otherwise' : null;
  const label = given(chart, 'guards', guard);
  if (label !== undefined) return /^(if|when|unless) /.test(label) ? label : `if ${label}`;
  const words = guard.replaceAll(/[\w.]+/g, (name) =>
    name === 'inline'
      ? 'its guard holds'
      : chart.isUsers
        ? name
        : wordsOf(name)
            .replace(/^is /, '')
            .replace(/^(has|can) /, 'it $1 '),
  );
  return `if ${words}`;
}
