/** How a value is written, by what it is used for and by the mode of the type that it belongs to. No other file chooses these rules. */
import type { KindGroup } from './kind.ts';

/** `exact` is a task or an actor by default. `json` is a task with `values: 'json'`, and any type that the caller does not know. */
export type CodecMode = 'json' | 'exact' | 'actor' | 'machine';

export interface UseRules {
  /**
   * How the marks travel.
   * - `none`: there is only the JSON.
   * - `text`: they are packed behind the JSON text.
   * - `textIfRefused`: the same, but only for what JSON refuses. An error is a stored error inside the JSON.
   * - `beside`: they are the field `inputMarks` or `eventMarks`, so the value must also be valid as JSON.
   * - `list`: they are a list in the record that also has the JSON.
   */
  readonly carrier: 'none' | 'text' | 'textIfRefused' | 'beside' | 'list';
  /** The kinds that it keeps beyond those which every use with marks keeps. */
  readonly keeps?: readonly KindGroup[];
  /** An object that converts itself, such as a decimal, comes back as its JSON, and not as a placeholder. */
  readonly prefersJson?: true;
  /** A getter of a plain object is refused. Otherwise it comes back as a field with the value that it had. */
  readonly refusesGetters?: true;
  /** Its effect has happened, and it may never be read. So a part that cannot be stored is left out, and is refused only where it is used. */
  readonly omitsParts?: true;
  /** A promise, which is a forgotten `await`, is not left out, unless it is inside a part which is left out whole. */
  readonly refusesPromises?: true;
  /** What to do about a function or a symbol. */
  readonly remedy?: string;
}

const json = { carrier: 'none' } as const;
const beside = { carrier: 'beside' } as const;
const exact = { carrier: 'text', keeps: ['binary', 'cutText'], prefersJson: true } as const;
const exactStep = { ...exact, omitsParts: true, refusesPromises: true } as const;
const jsonStep = { ...exactStep, carrier: 'textIfRefused' } as const;
const state = {
  carrier: 'list',
  keeps: ['escapedText'],
  refusesGetters: true,
  remedy: 'keep a name or plain data there',
} as const;
const exactState = { ...state, keeps: ['binary', 'escapedText'] } as const;
const context = {
  carrier: 'list',
  keeps: ['escapedText'],
  remedy: 'keep a name or plain data there, and the code in setup()',
} as const;

export const uses = {
  payload: { json, exact, actor: json, machine: beside },
  message: { json, exact, actor: beside, machine: beside },
  stepResult: { json: jsonStep, exact: exactStep, actor: jsonStep, machine: jsonStep },
  /** Also the result of a task. */
  answer: { json, exact, actor: json, machine: json },
  /** What an actor emits. */
  event: { json, exact, actor: json, machine: json },
  /** Of a machine: its context, and all else that it keeps or gives to its own actors. */
  state: { json: state, exact: exactState, actor: state, machine: context },
  /** What a promise, callback or observable of a machine returns, throws or sends. */
  promiseResult: inEveryMode({ ...context, omitsParts: true }),
  /** Also the answer of a model. */
  toolResult: inEveryMode({ carrier: 'list', prefersJson: true }),
} as const satisfies Record<string, Record<CodecMode, UseRules>>;

export type ValueUse = keyof typeof uses;

/** The uses whose carrier is `list`. */
export type ListedUse = {
  [Use in ValueUse]: (typeof uses)[Use][CodecMode]['carrier'] extends 'list' ? Use : never;
}[ValueUse];

function inEveryMode<const Rules extends UseRules>(rules: Rules): Record<CodecMode, Rules> {
  return { json: rules, exact: rules, actor: rules, machine: rules };
}
