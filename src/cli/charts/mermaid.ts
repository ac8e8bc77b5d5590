/** Prints a statechart as a Mermaid state diagram (https://mermaid.js.org/syntax/stateDiagram.html). */
import {
  actorNameOf,
  statesIn,
  type ChartEdge,
  type ChartGraph,
  type ChartState,
} from '../../lib/chart-graph.ts';
import { visibleLine } from '../../lib/visible-text.ts';

/** Gives a state's id in the diagram. */
type IdOf = (state: string) => string;

const keywords = /^(state|note|end|direction|class|classDef|style|click|default|scale|as)$/i;

export function mermaidOf(chart: ChartGraph & { readonly regions?: readonly ChartState[] }): string {
  const { initial, regions = [], edges = [] } = chart;
  const states = [...chart.states, ...regions];
  const all = statesIn({ states });
  const idOf = idsOf();
  const root = { id: '', key: chart.chart, kind: 'parallel', initial, states } as const;
  const isParallel = initial === null && states.length > 0;
  const lines = [
    'stateDiagram-v2',
    ...(initial === null ? [] : [`  [*] --> ${idOf(initial)}`]),
    ...regions.map(({ id }) => `  [*] --> ${idOf(id)}: in parallel`),
    ...(isParallel ? [root] : states).flatMap((state) => declarationOf(state, '  ', idOf)),
    ...(isParallel || edges.length === 0 ? [] : [`  state "any state" as ${idOf('')}`]),
    ...[{ id: '', edges }, ...all].flatMap((from) =>
      from.edges.map((edge) => `  ${arrowOf(from.id, edge, idOf)}`),
    ),
    ...all.filter(({ kind }) => kind === 'final').map(({ id }) => `  ${idOf(id)} --> [*]`),
    ...all.flatMap((state) => noteOf(state, idOf)),
  ];
  return `${lines.join('\n')}\n`;
}

/** Mermaid's ids allow few characters, so different states may need a number to stay apart. */
function idsOf(): IdOf {
  const ids = new Map<string, string>();
  const used = new Set<string>();
  return (state) =>
    ids.getOrInsertComputed(state, () => {
      const base = state.replaceAll(/[^A-Za-z0-9_]/g, '_') || 'machine';
      let id = keywords.test(base) ? `${base}_` : base;
      for (let number = 2; used.has(id); number += 1) id = `${base}_${number}`;
      used.add(id);
      return id;
    });
}

function declarationOf(
  state: Pick<ChartState, 'id' | 'key' | 'kind' | 'initial' | 'states' | 'actors'>,
  indent: string,
  idOf: IdOf,
): string[] {
  const id = idOf(state.id);
  const label = state.kind === 'history' ? `${state.key} (history)` : state.key;
  const declared = `${indent}state "${escaped(label)}" as ${id}`;
  const children = (state.actors ?? [])
    .filter(({ kind }) => kind === 'chart')
    .map(
      (actor) =>
        `${indent}  state "child chart ${escaped(actorNameOf(actor))}" as ${idOf(`${state.id}.${actor.src}`)}`,
    );
  if (state.states.length === 0 && children.length === 0) return [declared];
  const initial = state.initial === null ? [] : [`${indent}  [*] --> ${idOf(state.initial)}`];
  const inner = state.states.flatMap((child, index) => [
    ...(state.kind === 'parallel' && index > 0 ? [`${indent}  --`] : []),
    ...declarationOf(child, `${indent}  `, idOf),
  ]);
  return [declared, `${indent}state ${id} {`, ...initial, ...inner, ...children, `${indent}}`];
}

function arrowOf(from: string, { on, guard, target, actions }: ChartEdge, idOf: IdOf): string {
  const what = [
    on,
    ...(guard === null ? [] : [`[${guard}]`]),
    ...(actions.length === 0 ? [] : ['/', actions.join(', ')]),
  ];
  return `${idOf(from)} --> ${idOf(target ?? from)}: ${escaped(what.join(' '))}`;
}

function noteOf({ id, description, actors = [] }: ChartState, idOf: IdOf): string[] {
  const lines = [
    ...(description === null
      ? []
      : [visibleLine(description.replaceAll(/\s+/g, ' ')).replaceAll(/\bend note\b/gi, 'end#32;note')]),
    ...actors.filter(({ kind }) => kind !== 'chart').map((actor) => `invokes ${escaped(actorNameOf(actor))}`),
  ];
  return lines.length === 0
    ? []
    : [`  note right of ${idOf(id)}`, ...lines.map((line) => `    ${line}`), '  end note'];
}

/** Writes the characters of Mermaid's syntax as its entity codes. */
function escaped(text: string): string {
  return visibleLine(text).replaceAll(/["#;:<>{}%]/g, (character) => `#${character.charCodeAt(0)};`);
}
