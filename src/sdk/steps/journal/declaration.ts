/** What the options `undo` and `commits` declare of an operation, and what the journal has learned of it since. */
import { invalidField } from '../../../domain/base/errors.ts';
import type { UndoNote } from '../../../domain/workflows/workflows-model.ts';
import { namesAndRest } from '../../../lib/name-list.ts';

export type UndoFunction = (info: never) => unknown;

/** One call of an undo. Only a `call` has several, one for each completed child. */
export interface UndoTarget {
  /** The name of the step, or the key of the child. */
  readonly name: string;
  /** What the undo gets beside its keys. */
  readonly fields: () => object | Promise<object>;
}

export interface Declaration {
  /** `undoes`: it is an undo. `settles`: it records that `undoAll` has run the undos. */
  readonly role: 'undo' | 'none' | 'commits' | 'undoes' | 'settles';
  readonly undo?: UndoFunction;
  /** Default: the operation itself, with its result. */
  targets?: (operation: { readonly name: string; readonly after: number }) => readonly UndoTarget[];
  /** It may have had its side effect: it has begun, and not each of its tries was refused. */
  mayHaveActed: boolean;
  /** The generation in its key, if an earlier attempt has begun it. */
  generation?: number;
  result?: unknown;
}

/** The part of an `Operation` that this file reads. */
interface Declaring {
  readonly kind: string;
  readonly scope: object | null;
  readonly behaviour: { readonly declared?: Declaration | undefined; readonly stopsAtOnce?: boolean };
}

/** The options of Conclave's own steps have their role under this key. */
export const ownRole = Symbol('role');

interface Options {
  readonly undo?: UndoFunction | false | undefined;
  readonly commits?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly [ownRole]?: 'undoes' | 'settles';
}

export const undoChecks = {
  undo: (value: unknown) =>
    value === false || typeof value === 'function' ? null : 'must be a function, or false',
  commits: (value: unknown) => (typeof value === 'boolean' ? null : 'must be a boolean'),
};

const listOf = (names: readonly string[]): string => namesAndRest(names, names.length, 5);

/** The messages for code that leaves an undo to chance. `pending` names the work that can be undone. */
export const undoMistakes = {
  undeclared: (what: string, pending: readonly string[]): string =>
    `${what} follows ${listOf(pending)}, which can be undone; give it an undo, or undo: false if it needs none, or commits: true if it is the point of no return`,
  uncommitted: (pending: readonly string[]): string =>
    `the handler returns while it has the undos of ${listOf(pending)}; set commits: true on the step that is the point of no return, or await commit() or undoAll() first`,
};

/** Undefined if the options declare nothing. Throws `INVALID`. */
export function declarationOf({ undo, commits, [ownRole]: own }: Options): Declaration | undefined {
  if (typeof undo === 'function') {
    if (commits === true)
      throw invalidField('undo', 'cannot be combined with commits, which forgets the undos');
    return { role: 'undo', undo, mayHaveActed: false };
  }
  const role = own ?? (commits === true ? 'commits' : undo === false ? 'none' : undefined);
  return role === undefined ? undefined : { role, mayHaveActed: false };
}

/** Like `declarationOf`, for a `call` or `request`. Once that is withdrawn, nothing tells the run whether it has had its effect. */
export function declarationOfWait(options: Options): Declaration | undefined {
  const declared = declarationOf(options);
  if (options.signal !== undefined && declared !== undefined && declared.role !== 'none')
    throw invalidField('signal', `cannot be combined with ${declared.role}, which needs the outcome`);
  return declared;
}

/** The field `undo` of the journal entry. `isRunning`: the record says that a try is running, or is given up while it does. */
export function noteOf({ role, mayHaveActed }: Declaration, isRunning: boolean): UndoNote {
  if (role === 'none' || role === 'undoes') return role;
  if (!mayHaveActed && !isRunning) return 'refused';
  return role === 'undo' ? 'pending' : 'commits';
}

export function roleOf({ behaviour }: Declaring): Declaration['role'] | undefined {
  return behaviour.declared?.role;
}

/** Whether it has `undo` or `commits`, and may have had its side effect. Its failure then needs a record. */
export function mayHaveActed({ behaviour: { declared } }: Declaring): boolean {
  return declared?.mayHaveActed === true && (declared.role === 'undo' || declared.role === 'commits');
}

/** Whether work with this role or note may be done again after the undos have run. */
export function mayRepeat(declared: Declaration['role'] | UndoNote | undefined): boolean {
  return declared === 'undo' || declared === 'pending' || declared === 'none';
}

/** Whether it must declare something while its run has undos. The steps of a library cannot. */
export function lacksDeclaration({ kind, scope, behaviour }: Declaring): boolean {
  return (
    behaviour.declared === undefined &&
    scope === null &&
    behaviour.stopsAtOnce !== true &&
    (kind === 'step' || kind === 'call' || kind === 'request' || kind === 'send' || kind === 'start')
  );
}
