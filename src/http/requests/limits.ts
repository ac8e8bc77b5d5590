/**
 * Limits and timeouts of HTTP requests. Those for sockets and retained events are in `event-*.ts` and `upgrades.ts`, and the
 * fleet's own limits are in its settings.
 */
import { VALUE_BYTES_MAX } from '../../domain/values/references.ts';

/** Maximum request body. The leader's `entryBytesMax` setting separately limits one submit. */
export const BODY_BYTES_MAX = 1_048_576;
/** Maximum body with a payload or a message: the largest value, and the rest of a request. */
export const SUBMIT_BYTES_MAX = VALUE_BYTES_MAX + BODY_BYTES_MAX;
/** Bytes of large request bodies and large values in responses that one server holds at once. */
export const LARGE_BYTES_MAX = 2 * SUBMIT_BYTES_MAX;
/** Headers and URL of a request together. */
export const HEADER_BYTES_MAX = 16_384;
/** The same behind a proxy that signs people in, which adds their groups and its own cookies. */
export const PROXY_HEADER_BYTES_MAX = 65_536;
/** Longest token that a browser can log in with, since the encrypted token must fit in a cookie. */
export const TOKEN_LENGTH_MAX = 1_024;
/** Path and query of a request. */
export const URL_LENGTH_MAX = 4_096;
/** Concurrent connections. Further ones are dropped. */
export const CONNECTIONS_MAX = 10_000;
/** Deadline for receiving the headers, and the longest pause in a body. It keeps idle senders from holding connections. */
export const REQUEST_RECEIVED_MS = 10_000;
/** Interval for checking that deadline. */
export const SLOW_REQUEST_POLL_MS = 2_000;
/** A body may take as long as it needs, while it arrives at least this fast. */
export const BODY_BYTES_PER_SECOND_MIN = 8_192;
/** Idle connection timeout, longer than the usual timeouts of proxies. */
export const KEEP_ALIVE_MS = 72_000;
/** Default rate limit per client. */
export const REQUESTS_PER_SECOND = 1_000;
/** Number of clients that the rate limiter tracks. */
export const RATED_CLIENTS_MAX = 10_000;

/** How long requests in flight may take once a shutdown has begun. Docker kills a container after 10 s. */
export const SHUTDOWN_GRACE_MS = 7_000;
/** After the grace period, the time to send the answers of requests that were still waiting. */
export const SHUTDOWN_FLUSH_MS = 2_000;

/** Concurrent streams of tasks' output. */
export const OUTPUT_STREAMS_MAX = 1_000;
/** Concurrent streams of instances' snapshots. */
export const SNAPSHOT_STREAMS_MAX = 5_000;
/** Characters of the contexts that one server keeps in order to send changes of them. */
export const SENT_CONTEXTS_LENGTH_MAX = 2 * VALUE_BYTES_MAX;
/** How long a request to a task waits for its answer: by default, and at most. */
export const ANSWER_WAIT_MS = 30_000;
export const ANSWER_WAIT_MS_MAX = 60_000;
/** How long a request for output or snapshots waits for its task to reach this server's replica. */
export const NEW_TASK_WAIT_MS = 1_000;
/** Output that waits for one slow client. */
export const OUTPUT_HELD_BYTES_MAX = 4_194_304;
/** Interval of the comments that keep proxies from closing an idle stream. */
export const STREAM_KEEP_ALIVE_MS = 15_000;

/** Longest task token, which must fit into the header line that proxies allow. */
export const TASK_TOKEN_LENGTH_MAX = 6_144;
/** Default rate limits for the task tokens of one visitor, and for all those of one task. Streams count apart from calls. */
export const VISITOR_REQUESTS_PER_SECOND = 20;
export const TASK_REQUESTS_PER_SECOND = 1_000;
/** Concurrent streams of one visitor, and also its concurrent calls. */
export const VISITOR_OPEN_REQUESTS_MAX = 32;
/** Concurrent calls with the tokens of one task. */
export const TASK_OPEN_CALLS_MAX = 1_000;
/** By default, the tokens of one task may hold this share of each kind of stream. */
export const TASK_STREAM_SHARE = 0.5;
/** What the body of a task token's request may have besides its message. */
export const ENVELOPE_BYTES_MAX = 4_096;

/** How long a browser stays logged in. */
export const SESSION_MS = 43_200_000;
/** How long the stream of a proxy's user stays open. The proxy checks the person again when the page reconnects. */
export const PROXY_STREAM_MS = 300_000;
/** How long the audit log sums a caller's refusals for a rate. */
export const AUDIT_SUM_MS = 1_000;

/** How long start-up waits for the replica to catch up. The server already listens, and reports not ready, meanwhile. */
export const CATCH_UP_WAIT_MS = 5_000;
/** Polling interval for that wait. */
export const CATCH_UP_POLL_MS = 10;
/** How long a write is retried: long enough to ride out a fail-over. */
export const WRITE_PATIENCE_MS = 3_000;
/** How long the response to a write waits for this server's replica to apply that write. */
export const OWN_WRITE_WAIT_MS = 2_000;
/** How long a read waits for the entry that `Min-Sequence`, or `consistent`, asks for. */
export const MIN_SEQUENCE_WAIT_MS = 2_000;
/** How long a trigger waits for the election's outcome. */
export const ELECTION_WAIT_MS = 10_000;
/** Maximum wait for a proposal's decision. */
export const DECISION_WAIT_MS = 60_000;
/** How long to wait for a decision beyond the proposal's deadline. */
export const DECISION_GRACE_MS = 5_000;
/** Limit on pending historical queries. Further ones are rejected. */
export const PAST_QUESTIONS_MAX = 200;
/** The history worker ends after this long without a query, which frees its memory. */
export const PAST_IDLE_MS = 600_000;
