/** One attempt of a type's handler: defaults, payload, approval, context, handler, result. */
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { FIRST_VERSION } from '../../domain/versions/versions.ts';
import { isRecordedWork } from '../../domain/workflows/step-kinds.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { markRefusedPayload } from '../../values/errors/refused-payload.ts';
import { deferralOf } from '../../runtime/agent/attempts/retry-later.ts';
import { arriving, codecFor, isMismatch, type PackedValue } from '../../values/codec.ts';
import type { KeptDefaults } from '../../values/kept-defaults.ts';
import { Continuation } from '../steps/continuation.ts';
import type { Handler, TaskContext } from '../tasks/handler.ts';
import { readPayload, migrated } from './stored-input.ts';
import { checkApproval } from '../tasks/type-approval.ts';
import type { Binding } from './binding.ts';
import { accessOf, packedPayloadOf, requireJournal, type ContextAccess } from './context.ts';
import type { Definition, PayloadFunctions } from './definition.ts';
import { bindingKey } from './keys.ts';
import { isDeepStrictEqual } from 'node:util';
import type { ApprovalGate } from '../../domain/votes/approval-gate.ts';
import type { RunningTask } from '../../runtime/agent/attempts/running-task.ts';
import { copyOfPlain } from '../../wire/encoding/plain.ts';
import type { TaskDefaults } from '../tasks/task.ts';
import { markIfListed } from '../../values/errors/answers.ts';
import { mixedReleasesText, refuseUnnamedAgent, UNNAMED_RELEASE } from './releases.ts';
import { indexWorkflow } from './workflow-index.ts';

/** `run` is the driver of the definition's kind. */
export function bind(
  definition: Definition,
  run: Handler,
  more?: Pick<Binding, 'hook' | 'companions'>,
): Binding {
  const handler: Handler = (task, context) => {
    const listed = accessOf(context).steps?.listed;
    if (listed?.handler === handler && listed.type === task.type) return run(task, context);
    // A wrapper has hidden this handler from the join.
    const { release = UNNAMED_RELEASE } = (listed?.definition ?? definition) as Partial<Definition>;
    if (release !== definition.release)
      return accessOf(context).steps?.diverge?.(
        invalidField(`tasks.${task.type}`, mixedReleasesText(definition.release, release)),
      );
    const lost = listed === undefined ? null : lostIn(listed, binding);
    if (lost !== null) return refuseWrapper(task.type, lost, context);
    // The agent has seen to the defaults, unless it does not know this definition as that of the task.
    const isKnown = listed?.type === task.type && listed.definition.kind !== 'handler';
    return (isKnown ? run : runAfterDefaults)(task, context);
  };
  const version = Math.max(definition.version, FIRST_VERSION);
  const binding: Binding = { type: definition.type, version, definition, handler, ...more };
  const runAfterDefaults = afterDefaults(binding, run);
  Object.assign(handler, { [bindingKey]: binding });
  refuseUnnamedAgent(handler);
  return binding;
}

/** What the agent does not know of a handler, because it lists a wrapper around it. Null if that changes nothing for the task. */
function lostIn(
  listed: Binding,
  { type, version, definition, hook, companions = [] }: Binding,
): string | null {
  // The handler of one type may use that of another as a function.
  if (listed.definition.kind !== 'handler' && listed.definition.type !== type) return null;
  if (hook !== undefined && listed.hook === undefined) return 'onFailure';
  if (listed.definition !== definition && listed.version < version) return `version ${version}`;
  const [companion] = companions;
  return companion !== undefined && listed.companions === undefined ? `handler of ${companion.type}` : null;
}

function refuseWrapper(type: string, lost: string, context: object): Promise<never> | undefined {
  const message = `wraps a handler and loses its ${lost}: list it as { ...item, handler: wrap(item.handler) }, where item is the result of handle`;
  return refuseCode(context, `tasks.${type}`, message);
}

/** Fails a new task with `INVALID`. One that has begun waits for the corrected code, since it may have had effects. Never settles. */
export function refuseCode(context: object, field: string, message: string): Promise<never> | undefined {
  const access = accessOf(context);
  const { steps } = access;
  return hasRecordedWork(access)
    ? steps?.diverge?.(invalidField(field, message))
    : steps?.refuse?.(field, message);
}

/** Hands a task back with its type's defaults, in place of running it, if the leader could not apply them. */
export function afterDefaults({ type, definition }: Binding, run: Handler): Handler {
  const { defaults } = definition;
  if (defaults === undefined) return run;
  const evaluateFirst = async (
    gate: ApprovalGate,
    task: RunningTask,
    context: TaskContext,
  ): Promise<unknown> => {
    let isHandedBack: boolean;
    try {
      const { options } =
        typeof defaults === 'function'
          ? await computed(definition, defaults, task, context)
          : { options: defaults };
      isHandedBack = gate.giveDefaults(options);
    } catch (error) {
      gate.fail(error);
      throw error;
    }
    if (isHandedBack) throw suspension("gets its type's defaults");
    return await run(task, context);
  };
  return (task, context) => {
    const gate = task.type === type ? accessOf(context).approval?.() : undefined;
    return gate?.needsDefaults() === true ? evaluateFirst(gate, task, context) : run(task, context);
  };
}

/**
 * The function gets what a submitter of this version would have passed to `task`, and only if the schema takes that. Its result is in an
 * object, so that a promise is refused and not awaited.
 */
async function computed(
  definition: Definition,
  defaults: PayloadFunctions['defaults'],
  task: RunningTask,
  context: object,
): Promise<{ readonly options?: TaskDefaults }> {
  const access = accessOf(context);
  let sent = packedPayloadOf(task.payload, access);
  if (definition.kind === 'machine') {
    const { instance = {} } = access.workflow?.() ?? {};
    if (instance.fromSnapshot === true) return {};
    sent = { json: task.payload, marks: instance.inputMarks };
  }
  await takePayload(definition, sent, access);
  const { json, marks } = await migrated(definition, sent, access.origin?.().version ?? null);
  // A copy, since the handler may yet get the payload in this attempt.
  const copy = { json: copyOfPlain(json), marks };
  return {
    options: defaults(
      codecFor(definition, 'payload').read(copy, 'payload', { errors: definition.errors ?? [] }),
    ),
  };
}

/** The attempt has ended, so catching this changes nothing. It lets a wrapper around the handler release what it holds. */
function suspension(what: string): Error {
  return Object.assign(new Error(`the task ${what}, and does not run in this attempt`), {
    name: 'Suspended',
  });
}

/** The driver of tasks and workflows. `run` is the user's function. */
export function taskDriver(definition: Definition, run: Handler): Handler {
  const { type, payload: schema, approval } = definition;
  // Looking for what a parent does not get costs a copy, so only the first results are examined.
  let resultsToExamine = 10;
  return async (task, context) => {
    const access = accessOf(context);
    const sent = packedPayloadOf(task.payload, access);
    const defaults = schema === null ? undefined : access.steps?.payloadDefaults?.(definition);
    const payload = await takePayload(definition, sent, access, defaults);
    const filled = defaults?.takeRecord();
    if (filled !== undefined) await access.workflow?.().commit({ values: [filled] });
    if (approval !== undefined) await requireApproval(approval, payload, sent, access);
    const warnings = access.steps?.warnings;
    let handed = context;
    if (definition.kind === 'task') handed = access.steps?.followPlain?.(definition, context) ?? context;
    else access.steps?.follow?.(definition, context);
    if (definition.index !== undefined) indexWorkflow(definition.index, payload, handed);
    let returned: unknown;
    try {
      const steps = definition.kind === 'workflow' ? access.steps : undefined;
      const own = { ...task, payload };
      returned = await (steps?.runWorkflow === undefined
        ? run(own, handed)
        : steps.runWorkflow(run, own, handed));
    } catch (error) {
      throw markIfListed(error, definition.errors);
    } finally {
      if (definition.replay === 'strict') requireJournal(context);
    }
    if (returned instanceof Continuation) {
      const successor = arriving(returned.payload);
      const next = await codecFor(definition, 'payload').receive(schema, successor, 'payload');
      if (schema !== null)
        await warnings?.ofSuccessor(context, schema, { current: payload, given: successor.json, next });
    } else if (definition.result !== null) await checkResult(definition, returned);
    else if (definition.values === undefined && task.parent !== undefined && resultsToExamine > 0)
      resultsToExamine = warnings?.ofChildResult(context, type, returned) === true ? 0 : resultsToExamine - 1;
    return returned;
  };
}

/** The payload for the handler. Never settles if its refusal makes the task diverge. */
function takePayload(
  definition: Definition,
  sent: PackedValue,
  access: ContextAccess,
  defaults?: KeptDefaults,
): Promise<unknown> {
  const { version, migrate } = definition;
  const origin = version > FIRST_VERSION || migrate !== undefined ? access.origin?.() : undefined;
  if (migrate === undefined && sent.json !== null) origin?.takenAsItIs?.(version);
  if (definition.payload === null && migrate === undefined && sent.marks === undefined)
    return Promise.resolve(sent.json);
  // Any other payload is the same under both `values`, and a plain task has no steps with which it could have begun.
  const mayDiffer = definition.kind !== 'task' && (sent.marks !== undefined || migrate !== undefined);
  const kept = mayDiffer ? access.steps?.keptValues?.(definition) : undefined;
  const read = readPayload(
    kept ? { ...definition, ...kept } : definition,
    sent,
    origin?.version ?? null,
    defaults,
  );
  if (definition.payload === null && definition.replay !== 'strict') return read;
  return read.catch((error: unknown) => {
    if (isMismatch(error)) markRefusedPayload(error);
    if (definition.replay !== 'strict') throw error;
    return refusePayload(access, error);
  });
}

/** A task that has begun may have had effects, which its parent would take for undone if it failed. */
function refusePayload(access: ContextAccess, cause: unknown): Promise<never> {
  const { steps } = access;
  if (steps?.diverge === undefined || deferralOf(cause) !== null || !hasRecordedWork(access)) throw cause;
  const advice =
    cause instanceof ConclaveError && cause.code === 'CONFLICT'
      ? ''
      : '; let the schema accept it, or convert it with migrate; if the code is unchanged, the schema may read the clock, so move that test into a step';
  const message = `the stored payload is refused: ${errorMessage(cause)}${advice}`;
  return steps.diverge(new ConclaveError('CONFLICT', message, { cause }));
}

function hasRecordedWork(access: ContextAccess): boolean {
  return [...(access.workflow?.().saved.values() ?? [])].some(isRecordedWork);
}

/** Resolves only if the handler may run. */
export async function requireApproval(
  rule: NonNullable<Definition['approval']>,
  payload: unknown,
  sent: PackedValue,
  access: ContextAccess,
): Promise<void> {
  const gate = access.approval?.();
  if (gate === undefined)
    throw invalidField(
      'approval',
      'needs the context that the agent passed: a wrapper must hand it on whole, and a test builds it with fakeContext',
    );
  if (!gate.isNeeded((name) => access.steps?.hasBegun?.(name) === true)) return;
  try {
    const approval: unknown = typeof rule === 'function' ? await rule(payload) : rule;
    // A forgotten `return` or a failed look-up gives undefined, and must not let the task run.
    if (approval === null) return;
    checkApproval(approval);
    gate.request(approval, shownPayload(payload, sent));
  } catch (error) {
    // Otherwise a wrapper could record a step in its `catch`, and the next attempt would take the task for one that has begun.
    gate.fail(error);
    throw error;
  }
  throw suspension('needs approval');
}

/** The handler's payload as JSON, for the voters. Undefined if that is the stored payload. */
function shownPayload(payload: unknown, sent: PackedValue): unknown {
  if (payload === sent.json) return undefined;
  // A schema may make anything of a payload, and the result of a step leaves out only the parts that cannot be stored.
  const { json } = codecFor('exact', 'stepResult').write(payload, 'payload');
  return isDeepStrictEqual(json, sent.json) ? undefined : json;
}

async function checkResult(definition: Definition, returned: unknown): Promise<void> {
  const codec = codecFor(definition, 'answer');
  let sent: PackedValue;
  try {
    sent = codec.write(returned, 'result');
  } catch {
    // The code that reports the result raises that error.
    return;
  }
  await codec.receive(definition.result, sent, 'result');
}
