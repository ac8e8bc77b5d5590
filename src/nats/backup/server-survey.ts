/** What an ordinary user can learn about the servers of a restore, without the system account and without changing anything. */
import type { RequestOutcome } from '../../ports.ts';
import { isFault, objectAt, parseObject } from '../streams/jetstream-api.ts';
import { ask, type StreamAccess } from './stream-admin.ts';

/** Every server answers with the statistics of the asker's own account, and with a description of itself. */
export const SURVEY_SUBJECT = '$SYS.REQ.ACCOUNT.PING.STATZ';
const SURVEY_MS = 5_000;

export interface SurveyedServer {
  readonly name: string;
  readonly version: string;
  readonly cluster: string;
  /** In lower case. */
  readonly tags: readonly string[];
}

/** The JetStream servers of a domain that have answered until they were enough. None if the request is forbidden or does not reach them. */
export function surveyServers(
  { bus }: StreamAccess,
  domain: string | undefined,
  areEnough: (servers: readonly SurveyedServer[]) => boolean,
): Promise<SurveyedServer[]> {
  const byId = new Map<unknown, SurveyedServer>();
  const hear = (outcome: RequestOutcome): boolean => {
    const server = objectAt((outcome.kind === 'reply' ? parseObject(outcome.data) : null) ?? {}, 'server');
    const { id, name, ver, cluster, tags, jetstream } = server;
    if (jetstream !== true || server['domain'] !== domain) return false;
    byId.set(id, {
      name: String(name),
      version: String(ver),
      cluster: typeof cluster === 'string' ? cluster : '',
      tags: Array.isArray(tags) ? tags.map((tag) => String(tag).toLowerCase()) : [],
    });
    return areEnough([...byId.values()]);
  };
  const data = Buffer.from(JSON.stringify({ include_unused: true }));
  const request = { subject: SURVEY_SUBJECT, data, timeoutMs: SURVEY_MS, endsIfForbidden: true };
  return new Promise((resolve) => {
    bus.request(request, () => resolve([...byId.values()]), hear);
  });
}

/**
 * Whether a server can reserve this many more bytes, or null if it does not tell. No request reports its `max_file_store`. But a server
 * outside a cluster compares a new stream with its limits before it validates the stream (`jsStreamCreateRequest`), so it is asked for a
 * stream that every release rejects as invalid. A size that no server has shows whether this one compares first.
 */
export async function canReserve(
  access: StreamAccess,
  stream: string,
  bytes: number,
): Promise<boolean | null> {
  const askFor = (size: number): ReturnType<typeof ask> =>
    ask(access, `STREAM.CREATE.${stream}`, {
      name: stream,
      storage: 'file',
      num_replicas: 1,
      max_bytes: size,
      duplicate_window: -1,
    });
  if (!isFault(await askFor(Number.MAX_SAFE_INTEGER), 'noStorage')) return null;
  const outcome = await askFor(bytes);
  if (isFault(outcome, 'noStorage')) return false;
  return outcome.kind === 'fault' ? true : null;
}
