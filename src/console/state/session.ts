/** The current user and their scopes, for display only: the server authorises every request. */
import { batch, computed, signal } from '@preact/signals';
import { spellingIn } from '../../lib/parse/name.ts';
import { isRedirected, isVoterOnly, mustLogIn, read, send } from '../api/request.ts';
import type { Session } from '../api/shapes.ts';
import { noteServerFault } from './live.ts';
import { canAct } from './shown.ts';

export const session = signal<Session | null>(null);

/** Whether a name in a proposal is the user's. */
export function isOwnName(listed: string): boolean {
  const { name = null, folds_case: foldsCase } = session.value ?? {};
  return name !== null && spellingIn([listed], { name, foldsCase }) !== undefined;
}

/** Why changes are disabled for the whole page, or null. */
export const notNow = computed(() =>
  canAct.value ? null : 'Changes are disabled while the console shows the past or is disconnected',
);

/** Why an action that needs this scope is disabled, for a button's tooltip, or null. */
export function forbids(scope: 'operate' | 'admin' | 'vote'): string | null {
  if (notNow.value !== null) return notNow.value;
  if (session.value?.scopes.includes(scope) ?? false) return null;
  return `Requires ${session.value?.is_proxy_user === true ? '' : 'a token with '}the ${scope} scope`;
}

/** Why tasks and votes cannot be changed, or null. */
export const whyNot = computed(() => forbids('operate'));

/** Why no ballot can be cast, or null. */
export const whyNoBallot = computed(() => (whyNot.value === null ? null : forbids('vote')));

/** Fetches the session. Returns whether the user may read the whole fleet. */
export async function introduce(): Promise<boolean> {
  took(await read<Session>('session'));
  return mustLogIn.value === false && !isVoterOnly.value;
}

/** The user for whom this page has loaded data, or undefined. */
const admitted = signal<string | null | undefined>(undefined);

/** Whether the login is asked for because a session has ended. */
export const hasSessionEnded = computed(
  () => admitted.value !== undefined || session.value?.has_ended === true,
);

/** A page serves one session. For the next it is loaded again, so that nothing of the last one remains. */
export function took(answer: Session): void {
  const mayRead = answer.scopes.includes('read');
  const hasAccess = mayRead || answer.scopes.includes('vote');
  if (
    hasAccess &&
    admitted.value !== undefined &&
    (mustLogIn.value === true || admitted.value !== answer.name)
  ) {
    location.reload();
    return;
  }
  batch(() => {
    session.value = answer;
    isRedirected.value = false;
    isVoterOnly.value = !mayRead && answer.scopes.includes('vote');
    mustLogIn.value = answer.has_tokens && !hasAccess;
    if (hasAccess) admitted.value = answer.name;
    // Everybody else learns it from the live overview.
    if (isVoterOnly.value)
      noteServerFault(answer.is_stale === true ? 'it cannot follow the ledger' : undefined);
  });
}

export const isLogOutInDoubt = signal(false);

/** Loads the page anew afterwards, without its address, which the next user must not inherit. */
export async function logOut(): Promise<void> {
  try {
    await send(['DELETE', 'session']);
    history.replaceState(null, '', location.pathname);
    location.reload();
  } catch {
    isLogOutInDoubt.value = true;
  }
}
