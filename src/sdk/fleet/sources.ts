/** Moves or forgets the position of a source. */
import { invalidField } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import type { FleetSession } from './session.ts';

type SourceOrName = string | { readonly name: string };

export async function seekSource(
  session: FleetSession,
  source: SourceOrName,
  to: 'first' | 'new' | number,
  options: object,
): Promise<void> {
  if (to !== 'first' && to !== 'new' && !(Number.isSafeInteger(to) && to >= 1))
    throw invalidField('to', "must be 'first', 'new' or a sequence from 1");
  await session.caller.call('seekSource', { ...requestOf(session, source, options), to });
}

export async function removeSource(
  session: FleetSession,
  source: SourceOrName,
  options: object,
): Promise<{ readonly warnings?: readonly string[] }> {
  const request = { ...requestOf(session, source, options), forget: true } as const;
  const { isAnnounced } = await session.caller.call('removeSource', request);
  const warning = `an agent still has source ${request.source}: the next one that joins with it starts it anew at \`from\`, which may repeat or skip messages`;
  return isAnnounced ? { warnings: [warning] } : {};
}

function requestOf(
  { random }: FleetSession,
  source: SourceOrName,
  options: object,
): { source: string; key: string } {
  checkNames(options, { reason: true });
  const name: unknown = isRecord(source) ? source.name : source;
  if (typeof name !== 'string') throw invalidField('source', 'must be a source or its name');
  return { source: name, key: random.id(), ...options };
}
