/**
 * Tells a source that reads nothing when its stream comes close to dropping an unread message: when those messages have used half of one of
 * its limits. The other half leaves time to catch up. Messages of every subject count, since the loss of any of them stops the source.
 */
import type { UserStreamFacts, UserStreamLimits } from '../../ports.ts';
import type { SourceDefinition } from './types.ts';

const USABLE_SHARE = 1 / 2;
/** The age of messages costs a consumer to find out, so it is checked only once in this share of the maximum age. */
const AGE_CHECK_SHARE = 1 / 8;

interface WatchedSource {
  readonly gaps: SourceDefinition['gaps'];
  /** The last sequence that has been read. */
  readonly scanned: number;
  /** As of a time before the unread messages came. */
  readonly earlier: UserStreamLimits | undefined;
  readonly now: () => number;
  readonly lastBefore: (ageMs: number) => Promise<number>;
}

export class LimitWatch {
  readonly #source: WatchedSource;
  #ageCheckedAt = -Infinity;
  /** The mean size of the stream's messages before the unread ones came, or else at the first look. */
  #formerMeanBytes: number | undefined;

  constructor(source: WatchedSource) {
    this.#source = source;
    this.#formerMeanBytes = source.earlier && meanBytesIn(source.earlier);
  }

  async isNearLimit(stream: UserStreamFacts): Promise<boolean> {
    const { first, last, limits } = stream;
    const { scanned, gaps } = this.#source;
    if (limits === undefined) return first > scanned + 1;
    const { messages, bytes, messagesMax = Infinity, bytesMax = Infinity, ageMsMax } = limits;
    const meanBytes = meanBytesIn(limits);
    this.#formerMeanBytes ??= meanBytes;
    if (last <= scanned) return false;
    const unread = Math.min(last - scanned, messages);
    // The server gives only the total size. The second estimate holds if the new messages are larger than the former ones.
    const unreadBytes = Math.max(unread * meanBytes, bytes - (messages - unread) * this.#formerMeanBytes);
    // All unread messages may have one subject. With `skip`, a message that replaces another is no loss.
    const perSubjectMax = (gaps === 'skip' ? undefined : limits.perSubjectMax) ?? Infinity;
    return (
      first > scanned + 1 ||
      unread >= Math.min(messagesMax, perSubjectMax) * USABLE_SHARE ||
      unreadBytes >= bytesMax * USABLE_SHARE ||
      (ageMsMax !== undefined && (await this.#hasOldMessage(ageMsMax)))
    );
  }

  async #hasOldMessage(ageMsMax: number): Promise<boolean> {
    const { scanned, now, lastBefore } = this.#source;
    if (now() - this.#ageCheckedAt < ageMsMax * AGE_CHECK_SHARE) return false;
    this.#ageCheckedAt = now();
    return (await lastBefore(ageMsMax * USABLE_SHARE)) > scanned;
  }
}

function meanBytesIn({ bytes, messages }: UserStreamLimits): number {
  return bytes / Math.max(1, messages);
}
