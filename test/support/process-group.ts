/** Runs a program so that nothing which it starts outlives it, although it is killed or exits without cleaning up. */
import { spawn, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';

/**
 * The program gets a new process group, which its descendants inherit. One more member waits for the end of a pipe from this process, and
 * then kills the group. So that also happens if this process is killed, and no signal goes to an id that may have been reused.
 */
const WITH_WATCHDOG = 'exec 3<&0; (read -r _ <&3; kill -9 0) & exec "$@" </dev/null 3<&-';

export interface GroupEnd {
  /** Null if a signal has ended the program. */
  readonly exitCode: number | null;
  readonly hasTimedOut: boolean;
}

/** Its output is dropped. A descendant that makes a group of its own must see to its own end, as a private nats-server does. */
export async function runAsGroup(
  command: readonly string[],
  options: Pick<SpawnOptions, 'cwd' | 'env' | 'timeout'>,
): Promise<GroupEnd> {
  const child = spawn('/bin/sh', ['-c', WITH_WATCHDOG, 'sh', ...command], {
    ...options,
    detached: true,
    killSignal: 'SIGKILL',
    stdio: ['pipe', 'ignore', 'ignore'],
  });
  await once(child, 'exit');
  child.stdin.destroy();
  return { exitCode: child.exitCode, hasTimedOut: child.killed };
}
