/** The account connection limits that a process needs, and the errors for limits that are too low. */
import { ConclaveError, problem, type Problem } from '../../domain/base/errors.ts';

/** Subscriptions on one connection that are enough for any agent, also a leader. Clients add one for each kind of event that they listen to. */
export const SUBSCRIPTIONS_NEEDED = 50;

export const CONNECTIONS_REMEDY =
  'raise max_connections of the account or server: an electable agent needs up to 3 connections, an HTTP server 2, any other process 1';

/** The error of a dial that the server has refused for its limit on connections, or cut off as it does then. */
export class ConnectionLimit extends ConclaveError {}

export const SUBSCRIPTIONS_REMEDY = `raise max_subscriptions of the account, user or server to ${SUBSCRIPTIONS_NEEDED} or more`;

export function subscriptionsExceeded(): Problem {
  return problem(
    'FORBIDDEN',
    `the NATS server refused a subscription (maximum subscriptions exceeded); ${SUBSCRIPTIONS_REMEDY}`,
  );
}
