/** `rxraft/adapters/recipes/effects` of the first release. */
export * from '../../recipes/effects.js';
