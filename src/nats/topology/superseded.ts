/**
 * A ledger that lost to an older one is kept, but moved off the fleet's subjects. Otherwise it would answer the other
 * ledger's appends, and store them whenever both streams have the same length.
 */
import { ConclaveError } from '../../domain/base/errors.ts';
import { RECOVERY_GUIDE } from '../../wire/ledger-id.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import { callApi, isFault, objectAt, whyNot } from '../streams/jetstream-api.ts';
import type { ApiOutcome, Json, SendRequest } from '../streams/jetstream-api.ts';

const marker = '~superseded';

/** Below `inbox`, where operators may publish, so that `doctor` can find the stream. No agent can have this id. */
export function supersededSubject(fleet: string): string {
  return `_conclave.${fleet}.inbox.${marker}`;
}

export function isSuperseded(config: Json): boolean {
  const { subjects } = config;
  return Array.isArray(subjects) && subjects.length === 1 && String(subjects[0]).endsWith(`.${marker}`);
}

export function supersededError(stream: string): ConclaveError {
  return new ConclaveError(
    'LEDGER_MISCONFIGURED',
    `stream ${stream} was superseded by an older ledger of the same fleet, and is kept only to recover its tasks; ` +
      `set jetstreamDomain (--js-domain) to the domain of the older one, and ${RECOVERY_GUIDE}`,
  );
}

/** Moves both of a fleet's streams. Resolves with the reason if one of them still captures the fleet's subjects. */
export async function supersede(request: SendRequest, fleet: string): Promise<string | null> {
  const { stream, snapshotStream } = subjectsOf(fleet);
  return (
    (await moveStream(request, stream, supersededSubject(fleet))) ??
    (await moveStream(request, snapshotStream, `_conclave.${fleet}.snapshots.${marker}`))
  );
}

async function moveStream(request: SendRequest, stream: string, subject: string): Promise<string | null> {
  const call = (verb: string, body: Json = {}): Promise<ApiOutcome> =>
    new Promise((resolve) => callApi(request, { verb: `STREAM.${verb}.${stream}`, body }, resolve));
  const info = await call('INFO');
  if (isFault(info, 'streamMissing')) return null;
  const updated =
    info.kind === 'answer'
      ? await call('UPDATE', { ...objectAt(info.body, 'config'), subjects: [subject] })
      : info;
  return updated.kind === 'answer' ? null : whyNot(updated);
}
