/** Default address and fleet name, shared by the SDK, the command and the simulation. */

export const DEFAULT_SERVERS = 'nats://127.0.0.1:4222';
export const DEFAULT_FLEET = 'default';
