/** Starts agents as separate processes, and ends them by process id. */
import { fork, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { once } from 'node:events';

export interface AgentProcessOptions {
  readonly servers: string | readonly string[];
  readonly fleet: string;
  readonly id: string;
  readonly priority?: number;
  readonly slots?: number;
  /** Task types that it takes. Default: `echo`, `flaky`, `slow`, `workflow`, and those that harm it: `exits`, `dies` and `blocks`. */
  readonly handles?: readonly string[];
  readonly killAt?: 'before' | 'sent' | 'acked';
  /** Whether it may lead. Default: true. */
  readonly isElectable?: boolean;
  /** Ranks itself first in every election. */
  readonly isEager?: boolean;
  readonly settings?: Record<string, number>;
  /** The number of ledger replicas, if this process creates the ledger. */
  readonly replicas?: 1 | 3;
  /** How far its wall clock is ahead. */
  readonly wallSkewMs?: number;
}

/** A handler start, with its arguments and its process. Each process has a distinct `life`, even under the same agent id. */
export interface Start {
  readonly task: string;
  readonly attempt: number;
  readonly fencingToken: number;
  readonly agent: string;
  readonly life: number;
}

/** How the process is started. Default: as an ordinary child process. */
export interface AgentPlace {
  /** A command prefix, such as one that enters a namespace. */
  readonly within?: readonly string[];
  /** A file descriptor for its output. Default: this process's output. */
  readonly output?: number;
  /** Called whenever a handler starts. */
  readonly onStart?: (start: Start) => void;
}

/** A process's copy of the committed state. */
export interface Copy {
  readonly sequence: number;
  readonly hash: string;
  readonly isLeader: boolean;
}

export interface AgentProcess {
  readonly id: string;
  readonly pid: number;
  /** Attempts whose handlers were told to stop. */
  readonly aborted: string[];
  /** Rejects if the process ends before it has joined. */
  readonly joined: Promise<void>;
  readonly ended: Promise<unknown>;
  /** Why it ended on its own; null if it is running or was told to end. */
  readonly problem: () => { readonly code: string } | null;
  tell(message: 'arm' | 'release' | 'leave'): void;
  /** From now on its wall clock is ahead by this much. */
  setWallSkew(ms: number): void;
  /** Unless it leads, its heartbeats announce from now on that the next may be this much later than usual. */
  announceSilence(ms: number): void;
  /** Null if it is ahead of the ledger or has ended. */
  copy(): Promise<Copy | null>;
  signal(signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): void;
}

const program = fileURLToPath(new URL('../../dist/test/support/agent-process.cjs', import.meta.url));
const running = new Set<ChildProcess>();
let lives = 0;

/** Resolves when it has joined. */
export async function startAgent(
  options: AgentProcessOptions,
  place: AgentPlace = {},
): Promise<AgentProcess> {
  const agent = launchAgent(options, place);
  await agent.joined;
  return agent;
}

/** An IPC message from the process. */
interface Message {
  readonly kind: string;
  readonly task?: string;
  readonly attempt?: number;
  readonly problem?: unknown;
  readonly start?: Pick<Start, 'task' | 'attempt' | 'fencingToken'>;
}

/** Returns at once, so that the process can be ended before it has joined. */
export function launchAgent(
  options: AgentProcessOptions,
  { within = [], output, onStart }: AgentPlace = {},
): AgentProcess {
  const [execPath, ...execArgv] = [...within, process.execPath];
  const stdio = output === undefined ? 'inherit' : output;
  const child = fork(program, [JSON.stringify(options)], {
    execPath,
    execArgv,
    // Reading a machine's certificates would slow down each start.
    env: { ...process.env, NODE_EXTRA_CA_CERTS: undefined },
    stdio: ['ignore', stdio, stdio, 'ipc'],
  });
  running.add(child);
  // Unlike `exit`, `close` comes after the last message of the process.
  const ended = once(child, 'close').then(() => running.delete(child));
  const aborted: string[] = [];
  const life = (lives += 1);
  let problem: { readonly code: string } | null = null;
  const joined = new Promise<void>((resolve, reject) => {
    child.on('message', (message: Message) => {
      if (message.kind === 'joined') resolve();
      if (message.kind === 'started' && message.start !== undefined)
        onStart?.({ ...message.start, agent: options.id, life });
      if (message.kind === 'aborted') aborted.push(`${String(message.task)}/${String(message.attempt)}`);
      if (message.kind !== 'ended') return;
      problem = message.problem as typeof problem;
      reject(new Error(`agent ${options.id} ended: ${JSON.stringify(message.problem)}`));
    });
    void ended.then(() => {
      reject(new Error(`agent ${options.id} ended before it joined`));
    });
  });
  // Ignore a send error: the exit event reports a process that has just died.
  const send = (message: string | object): void => void child.send(message, () => undefined);
  return {
    id: options.id,
    pid: child.pid ?? 0,
    aborted,
    joined,
    ended,
    problem: () => problem,
    tell: send,
    setWallSkew: (wallSkewMs) => send({ wallSkewMs }),
    announceSilence: (silenceMs) => send({ silenceMs }),
    copy: () => copyIn(child),
    signal: (signal) => child.kill(signal),
  };
}

function copyIn(child: ChildProcess): Promise<Copy | null> {
  return new Promise((resolve) => {
    const end = (copy: Copy | null): void => {
      child.off('message', hear);
      child.off('exit', gone);
      resolve(copy);
    };
    const gone = (): void => {
      end(null);
    };
    const hear = (message: { readonly kind: string; readonly copy?: Copy | null }): void => {
      if (message.kind === 'shown') end(message.copy ?? null);
    };
    child.on('message', hear);
    child.on('exit', gone);
    if (!child.connected) gone();
    // Ignore a send error: the exit event reports a process that has just died.
    else child.send('show', () => undefined);
  });
}

/** SIGKILL for all that still run. */
export async function endAgents(): Promise<void> {
  const ends = [...running].map((child) => once(child, 'exit'));
  for (const child of running) child.kill('SIGKILL');
  await Promise.all(ends);
}
