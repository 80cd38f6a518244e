/** The types of the tables that models.ts derives from the options of Better Auth. */
import type { Account, BetterAuthOptions, Session, User, Verification } from 'better-auth';
import type { DBFieldType, InferDBValueType } from 'better-auth/db';
import type { TableReader } from '../model/table.js';

interface CoreRecords {
  user: User;
  session: Session;
  account: Account;
  verification: Verification;
}

interface CoreIndexes {
  user: 'email' | 'createdAt';
  session: 'token' | 'userId' | 'expiresAt';
  account: 'accountId' | 'userId';
  verification: 'identifier' | 'expiresAt';
}

/** Of each member of a union that is sure to have the field. */
type Get<From, Field extends PropertyKey> = From extends Record<Field, infer Value> ? Value : never;

/** Leaves out the keys of a plugin without exact types. */
type KeysOf<Union> = Union extends unknown
  ? string extends keyof Union
    ? never
    : keyof Union & string
  : never;

type SchemasOf<Options> = Get<Get<Get<Options, 'plugins'>, number>, 'schema'>;

/** A union, with a member for each source of fields. */
type FieldsOf<Options, Model extends string> =
  | Get<Get<SchemasOf<Options>, Model>, 'fields'>
  | Get<Get<Options, Model>, 'additionalFields'>
  | Get<
      Get<Get<Get<Get<Get<Options, 'plugins'>, number>, 'options'>, 'schema'>, Model>,
      'additionalFields'
    >;

type ValueOf<Attribute> =
  | InferDBValueType<Get<Attribute, 'type'> & DBFieldType>
  | (false extends Get<Attribute, 'required'> ? null | undefined : never);

type RecordOf<Fields> = { id: string } & { [Field in KeysOf<Fields>]: ValueOf<Get<Fields, Field>> };

type Indexed = { unique: true } | { index: true } | { references: object };

type IndexedOf<Fields> = {
  [Field in KeysOf<Fields>]: Get<Fields, Field> extends Indexed ? Field : never;
}[KeysOf<Fields>];

type IndexesOf<Field> = { [Each in Field & string as `by${Capitalize<Each>}`]: readonly [Each] };

/** Such as `user`, or `member` with the plugin for organizations. */
export type LoginModel<Options> = keyof CoreRecords | KeysOf<SchemasOf<Options>>;

/** As it is stored, with its secrets. */
export type LoginRecord<Options, Model extends string> = RecordOf<FieldsOf<Options, Model>> &
  (Model extends keyof CoreRecords ? CoreRecords[Model] : unknown);

/** Each table has its records by id. A field `userId` with an index adds `byUserId`. */
export type LoginTables<Options extends BetterAuthOptions> = {
  readonly [Model in LoginModel<Options>]: TableReader<
    LoginRecord<Options, Model>,
    IndexesOf<IndexedOf<FieldsOf<Options, Model>> | Get<CoreIndexes, Model>>
  >;
};
