/**
 * The agent's side of `conclave up`: reports over IPC that it has joined, and leaves when the parent exits for any reason.
 * Does nothing in a process without an IPC channel.
 */

/** What agents tell `conclave up`. */
export interface ParentMessage {
  readonly kind: 'joined';
}

/** The server may have died with the parent, in which case a graceful leave would never finish. */
const LEAVE_PATIENCE_MS = 3_000;

interface Leaver {
  leave(): Promise<void>;
}

/** False when there is no parent to tell. */
export function tellParent(message: ParentMessage): boolean {
  return process.send?.(message) ?? false;
}

/** Exits when the parent disconnects. Once an agent is registered with `leaves`, it leaves the fleet first. */
export function leaveWithParent(): { leaves(agent: Leaver): void } {
  let leaver: Leaver | null = null;
  const end = (): void => process.exit(0);
  process.once('disconnect', () => {
    setTimeout(end, LEAVE_PATIENCE_MS).unref();
    if (leaver === null) end();
    else leaver.leave().then(end, end);
  });
  return {
    leaves: (agent) => {
      leaver = agent;
    },
  };
}
