/** Calls, rejections and the state of an actor, for callers that do not have the callee's code. */
import { ConclaveError, problemOf } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { EncodedValue } from '../encoding/encoded-value.ts';
import { maskedError } from '../encoding/error-credentials.ts';
import { isLast, isReadableState, MACHINE } from './instances.ts';
import { PUBLIC_KEY, type WorkflowQuery, type WorkflowView } from './send.ts';

/** The default options of an actor's task. The retries outnumber the crashes after which a call is rejected, whatever the fleet's default is. */
export const actorDefaults = { maxRetries: 5 } as const;

/** The options with which a caller that lacks the definition starts an actor. The mark lets the type's own default win. */
export const actorStart = { ...actorDefaults, defaultsMark: 'settings' } as const;

/** The message that calls a method. */
export function messageOfCall(type: string, argument: unknown): object {
  if (argument === undefined) return { type };
  if (!(argument instanceof EncodedValue)) return { type, argument };
  const parts = [Buffer.from(`{"type":${JSON.stringify(type)},"argument":`), argument.text, Buffer.from('}')];
  return new EncodedValue(Buffer.concat(parts), { type, hasReference: argument.hasReference });
}

/** The stored state as JSON, or null if the name has no actor, or one that has ended. Throws `CONFLICT` for a workflow. */
export async function actorStateFrom(
  read: (query: WorkflowQuery) => Promise<WorkflowView>,
  address: Pick<WorkflowQuery, 'id' | 'type' | 'name'>,
): Promise<unknown> {
  const view = await read({ ...address, value: MACHINE }).catch((error: unknown) => {
    if (problemOf(error).code === 'NOT_FOUND' && address.id === undefined) return null;
    throw error;
  });
  if (view === null || isLast(view) || view.totals.saved === 0) return null;
  const stored = view.saved[0]?.value;
  if (isReadableState(stored)) return stored.snapshot.context;
  throw new ConclaveError('CONFLICT', `task ${view.id} is no actor`);
}

/** The error of a rejected request, with whatever other fields it has. */
export interface RejectionView {
  readonly name: string;
  readonly message: string;
  readonly code?: unknown;
  readonly [field: string]: unknown;
}

/** Leaves out the fields, starting with `$`, from which the SDK restores the error. Any value can be thrown, and so be stored. */
export function rejectionView(thrown: unknown): RejectionView {
  // The error may have a link that is meant for this caller.
  const stored = maskedError(thrown, { hidesEveryQuery: false });
  if (!isRecord(stored))
    return { name: 'Error', message: typeof stored === 'string' ? stored : JSON.stringify(stored) };
  const { name, message, $classes: classes, $keys: keys } = stored;
  // A subclass that sets no name of its own is still told apart by its caller.
  const key: unknown = Array.isArray(keys) ? keys[0] : null;
  const shownName: unknown = name === 'Error' && Array.isArray(classes) ? (key ?? classes[0]) : name;
  return {
    ...Object.fromEntries(Object.entries(stored).filter(([field]) => !field.startsWith('$'))),
    name: typeof shownName === 'string' ? shownName : 'Error',
    message: typeof message === 'string' ? message : '',
  };
}

/** The error of a request that its task has refused for an unknown method or a mismatch with a schema. Null for any other rejection. */
export function invalidRequestIn(stored: unknown): ConclaveError | null {
  const { name, code, message, fields } = rejectionView(stored);
  if (!isPublicRejection(stored) || name !== 'ConclaveError' || code !== 'INVALID') return null;
  const problems = (Array.isArray(fields) ? fields : []).filter(isRecord);
  return new ConclaveError(code, message, {
    fields: problems.map((each) => ({ field: String(each['field']), message: String(each['message']) })),
  });
}

export function isPublicRejection(stored: unknown): boolean {
  return isRecord(stored) && stored[PUBLIC_KEY] === true;
}
