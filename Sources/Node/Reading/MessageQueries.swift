// The node's interface consists of these types.
@_exported public import MessageQueries
