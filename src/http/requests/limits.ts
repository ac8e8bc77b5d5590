/**
 * Every limit of requests over HTTP, and every time that one waits for. Those of sockets and of kept events stand with
 * them (`event-*.ts`, `upgrades.ts`); what a fleet takes is in its settings.
 */

/** Largest body, as it is sent. What one submit may hold is the leader's setting `entryBytesMax`. */
export const BODY_BYTES_MAX = 1_048_576;
/** Headers and URL of a request together. */
export const HEADER_BYTES_MAX = 16_384;
/** Longest token with which a browser can log in: sealed, it has to fit into a cookie. */
export const TOKEN_LENGTH_MAX = 1_024;
/** Path and query of a request. */
export const URL_LENGTH_MAX = 4_096;
/** Open at once; beyond it the system refuses. */
export const CONNECTIONS_MAX = 10_000;
/** A request that has not come in whole by then is ended: who sends a byte a second holds nothing up. */
export const REQUEST_RECEIVED_MS = 10_000;
/** How often it looks for those. */
export const SLOW_REQUEST_LOOK_MS = 2_000;
/** A connection without a request is kept this long: longer than proxies keep theirs. */
export const KEEP_ALIVE_MS = 72_000;
/** Requests per second and client, if not said otherwise. */
export const REQUESTS_PER_SECOND = 1_000;
/** Clients whose rate is remembered. */
export const RATED_CLIENTS_MAX = 10_000;

/** How long requests in flight may take once a shutdown has begun. Docker kills a container after 10 s. */
export const SHUTDOWN_GRACE_MS = 7_000;
/** After the grace period, the time to send the answers of requests that were still waiting. */
export const SHUTDOWN_FLUSH_MS = 2_000;

/** How long a browser stays logged in. */
export const SESSION_MS = 43_200_000;

/** How long a server that starts waits for its copy to be complete; it listens, and says that it is not, meanwhile. */
export const CATCH_UP_WAIT_MS = 5_000;
/** How often it looks. */
export const CATCH_UP_LOOK_MS = 10;
/** How long a write goes on trying: a fail-over takes a tenth of it. */
export const WRITE_PATIENCE_MS = 3_000;
/** How long an answer waits for this server to have read the entry that it tells of. */
export const OWN_WRITE_WAIT_MS = 2_000;
/** How long a read waits for the entry that `Min-Sequence`, or `consistent`, asks for. */
export const MIN_SEQUENCE_WAIT_MS = 2_000;
/** How long a trigger waits for the election's outcome. */
export const ELECTION_WAIT_MS = 10_000;
/** How long a decision is waited for, at the most. */
export const DECISION_WAIT_MS = 60_000;
/** How long after its deadline a decision is waited for. */
export const DECISION_GRACE_MS = 5_000;
/** Questions about the past that wait at once; more are refused. */
export const PAST_QUESTIONS_MAX = 200;
/** The thread that makes the past ends when nobody has asked for so long, and its memory is free again. */
export const PAST_IDLE_MS = 600_000;
