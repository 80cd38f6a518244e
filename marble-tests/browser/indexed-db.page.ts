/** On Node, these tests have a fake IndexedDB and fake locks. Here they get the real ones. */
import '../storage/indexed-db-store.test.js';
