/** Works with a leader of release 0.3.0 or earlier, which rejects the fields that ask for a version before it stores anything. */
import { ConclaveError } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';

/** If `error` is such a rejection, returns the request without `machineVersion`, and otherwise null. Throws `CONFLICT` for `minVersion`. */
export function withoutVersions(request: object, error: unknown): object | null {
  if (!(error instanceof ConclaveError) || error.code !== 'INVALID') return null;
  const isUnknown = (name: string): boolean =>
    error.fields.some(
      ({ field, message }) => field.split('.').at(-1) === name && message.startsWith('is unknown'),
    );
  if (isUnknown('minVersion') && has(request, 'minVersion')) {
    const message =
      'the version of a task type (minVersion) is not supported by the leader, which runs an older release: upgrade the electable agents';
    throw new ConclaveError('CONFLICT', message, { cause: error });
  }
  return isUnknown('machineVersion') && has(request, 'machineVersion') ? (stripped(request) as object) : null;
}

/** The fields of a request that hold a task or a message, or a list of them. */
const holders = new Set(['task', 'tasks', 'messages']);

function has(value: unknown, field: string): boolean {
  if (Array.isArray(value)) return value.some((each) => has(each, field));
  return isRecord(value) && (field in value || [...holders].some((name) => has(value[name], field)));
}

function stripped(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(stripped);
  if (!isRecord(value)) return value;
  const kept = Object.entries(value).filter(([name]) => name !== 'machineVersion');
  return Object.fromEntries(kept.map(([name, each]) => [name, holders.has(name) ? stripped(each) : each]));
}
