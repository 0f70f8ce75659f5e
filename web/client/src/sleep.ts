/** By client: disconnects it until its next `wake`. It stands outside the class, so that it is no part of the public API. */
export const sleepers = new WeakMap<object, () => void>();
