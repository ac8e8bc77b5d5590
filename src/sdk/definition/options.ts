/** The options of `defineTask`, `defineWorkflow`, `defineActor`, `defineMachine` and `defineSource`, with one row for each. */
import { invalidField } from '../../domain/base/errors.ts';
import { given, isRecord } from '../../domain/base/fields.ts';
import { isStreamName } from '../../domain/base/source.ts';
import { YEAR_MS } from '../../lib/duration.ts';
import { isTypeName, nameProblem } from '../../lib/parse/name.ts';
import { isSubjectFilter } from '../../lib/subject-filter.ts';
import { temporalCheck, valuesCheck } from '../../values/codec.ts';
import { classesCheck } from '../../values/errors/error-class.ts';
import { isStandardSchema } from '../../values/standard-schema.ts';
import { actorDefaults } from '../../wire/messages/calls.ts';
import { checkNames, checkObject } from '../../wire/validation/unknown-name.ts';
import { callback, flag, positiveNumber, wholeNumber } from '../options/option-values.ts';
import { checkStepDefaults, mergedDefaults, workflowStepDefaults } from '../options/step-defaults.ts';
import { intervalCheck } from '../tasks/reminders.ts';
import { checkApproval, withoutApproval } from '../tasks/type-approval.ts';
import type { TypeKind, AnnouncedType } from '../../domain/types/announced-type.ts';
import { mapTaskOptions } from '../../domain/tasks/option-fields.ts';
import type { OptionName } from '../../domain/tasks/options.ts';
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import { indexCheck } from './indexing.ts';

type DefinedKind = Exclude<TypeKind, 'handler'>;
type Options = Readonly<Record<string, unknown>>;

interface Row {
  /** The kinds that take the option. Any other refuses it. */
  readonly kinds: readonly DefinedKind[];
  /** Returns the problem with a given value, or null. It may also throw `INVALID`, to name a field inside the value. */
  readonly check?: (value: unknown, options: Options, kind: DefinedKind) => string | null;
  /** By kind. A bare handler takes no options, and has only these. */
  readonly default?: Partial<Record<TypeKind, unknown>>;
  /** Combines the default with a given value. Without it, the given value replaces the default. */
  readonly merge?: (lower: never, upper: never) => unknown;
  /** For an option that the leader must know: the field of the announcement that it becomes, and that field's value. */
  readonly announced?: {
    [Name in keyof AnnouncedType]-?: readonly [field: Name, valueOf: (value: never) => AnnouncedType[Name]];
  }[keyof AnnouncedType];
}

const must =
  (isValid: (value: unknown) => boolean, what: string) =>
  (value: unknown): string | null =>
    isValid(value) ? null : `must be ${what}`;

const oneOf = (...words: string[]) =>
  must((value) => words.includes(value as string), words.map((word) => `'${word}'`).join(' or '));

const schema = must(isStandardSchema, 'a Standard Schema, such as a zod, valibot or arktype schema');

export const streamName = must(
  isStreamName,
  'a name of 1 to 255 characters, without spaces, dots, wildcards or slashes',
);

const setByType = 'the type sets it';
const setByCall = "a call gives the actor's name, and has its own key";
const notOfInstance = { keepHistory: 'only actors and machines have a history' };

/** By kind, the options of a task that have no effect in `defaults`, and why. */
const withoutEffect: Partial<Record<DefinedKind, Partial<Record<OptionName, string>>>> = {
  task: notOfInstance,
  workflow: notOfInstance,
  actor: {
    expiresMs: 'an actor that has a state does not expire; use idleMs',
    ...Object.fromEntries(
      ['name', 'once', 'replaces', 'maxDelayMs', 'idempotencyKey'].map((name) => [name, setByCall]),
    ),
  },
};

/** The leader checks the values, since a submitter may replace them. */
function defaultsCheck(defaults: unknown, kind: DefinedKind): string | null {
  if (typeof defaults === 'function' && kind !== 'actor') return null;
  if (!isRecord(defaults))
    return `must be an object of task options${kind === 'actor' ? '' : ', or a function that returns one'}`;
  const reasons: Partial<Record<OptionName, string>> = {
    values: setByType,
    machineVersion: setByType,
    inputMarks: setByType,
    fromSnapshot: setByType,
    ...withoutEffect[kind],
  };
  const checks = mapTaskOptions(
    (_, name) => () => (name in reasons ? `has no effect here: ${reasons[name]}` : null),
  );
  checkNames(given(withoutApproval(defaults)), checks, 'defaults');
  return null;
}

const tasks = ['task', 'workflow'] as const;
const withSteps = ['workflow', 'actor'] as const;
const withValues = [...tasks, 'actor'] as const;
const withTasks = [...withValues, 'machine'] as const;

/** Steps have the same default wherever they run. */
const forSteps = (value: unknown) => ({ workflow: value, actor: value, handler: value });

const rows = {
  version: {
    kinds: [...withTasks, 'source'],
    check: (value, _, kind) => (kind === 'machine' ? wholeNumber(value) : positiveNumber(value)),
  },
  migrate: {
    kinds: withTasks,
    check: (value, { version = FIRST_VERSION }, kind) =>
      callback(value) ??
      (kind === 'actor' && version === FIRST_VERSION ? 'has no effect in version 1: raise version' : null),
  },
  defaults: {
    kinds: withTasks,
    check: (value, _, kind) => defaultsCheck(value, kind),
    default: { actor: actorDefaults },
    merge: (lower: object, upper: object) => ({ ...lower, ...given(upper) }),
    announced: [
      'defaults',
      (value: object) => (typeof value === 'function' ? 'computed' : unlessEmpty(given(value))),
    ],
  },
  approval: {
    kinds: [...tasks, 'machine'],
    check: (value) => {
      checkApproval(value);
      return isRecord(value) || typeof value === 'function'
        ? null
        : "must be an object, such as { people: ['alice'] }, or a function of the payload that returns one";
    },
    announced: ['hasApproval', () => true],
  },
  payload: { kinds: tasks, check: schema },
  result: { kinds: tasks, check: schema },
  messages: { kinds: ['workflow'], check: schema },
  answers: {
    kinds: ['workflow'],
    check: must(
      (schemas) =>
        isRecord(schemas) && !isStandardSchema(schemas) && Object.values(schemas).every(isStandardSchema),
      'an object with a Standard Schema for each type of request',
    ),
  },
  cleanupMs: {
    kinds: ['workflow', 'machine'],
    check: must(
      (ms) => typeof ms === 'number' && ms > 0 && ms <= YEAR_MS,
      'a number of milliseconds above 0, up to a year',
    ),
  },
  cleanup: {
    kinds: ['workflow'],
    check: (value, { cleanupMs }) =>
      value === false && cleanupMs === undefined
        ? null
        : 'must be false, and only in a type without cleanupMs',
  },
  replay: { kinds: withSteps, check: oneOf('strict', 'lenient'), default: forSteps('strict') },
  changed: {
    kinds: withSteps,
    check: must(
      (names) => Array.isArray(names) && names.every((name) => typeof name === 'string' && /[^*]/.test(name)),
      "a list of names, such as ['audit', 'metric-*'], and none of them may be only *",
    ),
  },
  values: { kinds: withValues, check: valuesCheck, default: { ...forSteps('exact'), task: 'exact' } },
  temporal: { kinds: withValues, check: (value, options) => temporalCheck(options)(value) },
  steps: {
    kinds: withSteps,
    check: (value) => (checkStepDefaults(value), null),
    default: forSteps(workflowStepDefaults),
    merge: mergedDefaults,
  },
  errors: { kinds: withTasks, check: classesCheck },
  events: { kinds: ['actor', 'machine'], check: schema },
  index: {
    kinds: [...withSteps, 'machine'],
    check: indexCheck,
    announced: ['index', (value: object) => Object.keys(value)],
  },
  publish: {
    kinds: ['actor', 'machine'],
    check: (value, { index }, kind) =>
      flag(value) ??
      (value === true && kind === 'actor' && index === undefined
        ? "needs index, since an actor's transitions are the changes of its index"
        : null),
  },

  // `defineActor` checks these three together.
  state: { kinds: ['actor'] },
  methods: { kinds: ['actor'] },
  schemas: { kinds: ['actor'] },
  caller: { kinds: ['actor'], check: schema },
  keepCaller: { kinds: ['actor'], check: flag },
  idleMs: { kinds: ['actor'], check: intervalCheck },

  input: { kinds: ['machine'], check: schema },
  output: { kinds: ['machine'], check: schema },
  actors: { kinds: ['machine'], check: must(isRecord, 'an object of options by actor') },
  acceptSnapshots: {
    kinds: ['machine'],
    check: (value, { approval }) =>
      flag(value) ??
      (value === true && typeof approval === 'function'
        ? 'needs an approval that is no function, since a snapshot has no input to pass to it'
        : null),
  },
  inheritPlacement: { kinds: ['machine'], check: flag },
  systemId: {
    kinds: ['machine'],
    check: must((value) => typeof value === 'string' && value !== '', 'a string that is not empty'),
  },
  // `defineMachine` checks it against the machine.
  cancelEvent: { kinds: ['machine'] },

  stream: { kinds: ['source'], check: streamName },
  subjects: {
    kinds: ['source'],
    check: must(
      (list) => Array.isArray(list) && list.length > 0 && list.every(isSubjectFilter),
      "a list of one or more subjects, such as ['orders.*']",
    ),
  },
  from: { kinds: ['source'], check: oneOf('first', 'new') },
  gaps: { kinds: ['source'], check: oneOf('stop', 'skip') },
  route: { kinds: ['source'], check: callback },
} as const satisfies Record<string, Row>;

type Rows = typeof rows;

/** The names of the options that this kind takes. */
type NameFor<Of extends DefinedKind> = {
  [Name in keyof Rows]: Of extends Rows[Name]['kinds'][number] ? Name : never;
}[keyof Rows];

/** The names that only the table has, or only the kind's public options. */
type Unmatched<Of extends DefinedKind, Given> =
  | Exclude<NameFor<Of>, keyof Given>
  | Exclude<keyof Given, NameFor<Of>>;

/** The options that a definition of this kind has if it is given none. */
export function defaultOptionsOf(kind: TypeKind): Options {
  return given(
    Object.fromEntries(Object.entries<Row>(rows).map(([name, row]) => [name, row.default?.[kind]])),
  );
}

/** Throws `INVALID` if a plain task is given an option of workflows. */
function checkPlain(own: Options): void {
  for (const [name, { kinds }] of Object.entries<Row>(rows))
    if (name in own && kinds.includes('workflow') && !kinds.includes('task'))
      throw invalidField(name, `is an option of workflows: ${USE_WORKFLOW}`);
}

export const USE_WORKFLOW = 'defineTask has no steps or waits, so define the type with defineWorkflow';

/** The options of a definition over the defaults of its kind. It compiles only if `Given` has the kind's rows and no others. Throws `INVALID`. */
export function optionsOf<Of extends DefinedKind, Given extends object>(
  kind: Of,
  type: string,
  options: Given & Record<Unmatched<Of, Given>, 'needs both a row and a public option'>,
): Given {
  checkObject(options, 'options');
  const own: Options = given(options);
  const taken = Object.entries<Row>(rows).filter(([, row]) => row.kinds.includes(kind));
  if (kind === 'task') checkPlain(own);
  const defaults = defaultOptionsOf(kind);
  const all: Record<string, unknown> = { ...defaults, ...own };
  const checks = taken.map(([name, { check }]) => [
    name,
    (value: unknown) => check?.(value, all, kind) ?? null,
  ]);
  checkNames(options, Object.fromEntries(checks) as Options);
  if (typeof type !== 'string' || !isTypeName(type))
    throw invalidField(kind === 'source' ? 'name' : 'type', nameProblem('type'));
  for (const [name, { merge }] of taken)
    if (merge !== undefined && name in defaults)
      all[name] = merge(defaults[name] as never, (own[name] ?? {}) as never);
  return all as Given;
}

/** The part of a type's announcement that its options decide. */
export function announcedOptionsOf(options: object = {}): Partial<AnnouncedType> {
  const fields = Object.entries<Row>(rows).flatMap(([name, { announced }]) => {
    const value = (options as Options)[name];
    return announced === undefined || value === undefined
      ? []
      : [[announced[0], announced[1](value as never)] as const];
  });
  return given(Object.fromEntries(fields));
}

export function unlessEmpty<Fields extends object>(fields: Fields): Fields | undefined {
  return Object.keys(fields).length === 0 ? undefined : fields;
}
