/** Reads the shape of a statechart. An agent sent it and the leader stored it unread, so it may be anything. */
import { type ChartGraph, type ChartState, CHILD_CHARTS_MAX } from '../../lib/chart-graph.ts';
import { Type } from '../validation/schema.ts';
import { validatorFor } from '../validation/validator.ts';
import { Closed } from './views.ts';

const NESTING_MAX = 32;

const text = Type.String();
const texts = Type.Array(text);
const textOrNull = Type.Union([text, Type.Null()]);
const labels = Type.Optional(Type.Record(text, text));
const edges = Type.Array(
  Closed({
    on: text,
    guard: textOrNull,
    target: textOrNull,
    actions: texts,
    trigger: Type.Optional(Type.Enum(['after', 'always', 'done', 'error'])),
    delayMs: Type.Optional(Type.Number()),
    label: Type.Optional(text),
    description: Type.Optional(text),
  }),
);
const actors = Type.Optional(
  Type.Array(
    Closed({
      id: text,
      src: text,
      kind: Type.Optional(Type.Enum(['task', 'vote', 'chart'])),
      type: Type.Optional(text),
    }),
  ),
);
const parent = { initial: textOrNull, states: Type.Array(Type.Unknown()), actors };

const graphValidator = validatorFor(
  Closed({
    ...parent,
    chart: text,
    description: Type.Optional(text),
    edges: Type.Optional(edges),
    labels: Type.Optional(Closed({ states: labels, events: labels, guards: labels })),
    children: Type.Optional(Type.Array(Closed({ src: text, chart: Type.Unknown() }))),
  }),
);
const stateValidator = validatorFor(
  Closed({
    ...parent,
    id: Type.String({ minLength: 1 }),
    key: text,
    kind: Type.Enum(['atomic', 'compound', 'parallel', 'final', 'history']),
    description: textOrNull,
    entry: texts,
    exit: texts,
    edges,
    label: Type.Optional(text),
    isDeep: Type.Optional(Type.Boolean()),
  }),
);

/** Returns null unless the JSON is a chart whose states have distinct ids, and whose children are such charts. */
export function parseShape(json: string): ChartGraph | null {
  let value: unknown;
  try {
    value = JSON.parse(json);
  } catch {
    return null;
  }
  return isChart(value, 0) ? value : null;
}

function isChart(value: unknown, generation: number): value is ChartGraph {
  const ids = new Set<string>();
  const isState = (each: unknown, depth: number): boolean => {
    if (depth > NESTING_MAX || stateValidator.check(each).kind !== 'ok') return false;
    const { id, states } = each as ChartState;
    if (ids.has(id)) return false;
    ids.add(id);
    return states.every((inner) => isState(inner, depth + 1));
  };
  if (generation > CHILD_CHARTS_MAX || graphValidator.check(value).kind !== 'ok') return false;
  const { states, children = [] } = value as ChartGraph;
  return (
    states.every((state) => isState(state, 1)) &&
    new Set(children.map(({ src }) => src)).size === children.length &&
    children.every(({ chart }) => isChart(chart, generation + 1))
  );
}
