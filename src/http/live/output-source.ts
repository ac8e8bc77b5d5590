/** Reads tasks' output with the attempts from this server's replica. */
import { ConclaveError } from '../../domain/base/errors.ts';
import type { Bus, Clock } from '../../ports.ts';
import { OutputReader, type ReadReplica } from '../../runtime/reads/index.ts';
import type { Subjects } from '../../wire/subjects.ts';
import type { Backend } from '../backend.ts';
import { OUTPUT_HELD_BYTES_MAX } from '../requests/limits.ts';

export function outputSourceOf(parts: {
  readonly bus: Bus;
  readonly clock: Clock;
  readonly subjects: Subjects;
  readonly readReplica: ReadReplica;
}): Backend['output'] {
  const { readReplica } = parts;
  const { queries, rejections } = readReplica;
  return (id, options) =>
    new OutputReader({
      ...parts,
      ...options,
      id,
      rejections,
      heldBytesMax: OUTPUT_HELD_BYTES_MAX,
      look: () => {
        const facts = queries.task(id, 0);
        // A dropped task that was continued gives its successor, whose output has another id.
        if (facts?.id === id) return Promise.resolve(facts);
        return Promise.reject(new ConclaveError('NOT_FOUND', queries.missingTask(id)));
      },
    });
}
