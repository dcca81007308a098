import HTTPTypes
package import TandemNodeAPI
import TandemSecurity
package import TandemSharedAPI

extension Routes {
    /// The routes that preview and commit a list of changes.
    package static func planning(_ node: NodeContext) -> [Route] {
        let previews = PreviewHandler(node: node)
        return [
            Route(.post, "/preview", needs: .receive, as: .routine, query: ["wait"], previews.preview),
            Route(.post, "/changes", needs: .receive, query: ["copies"], ChangesHandler(node: node).commit),
        ]
    }
}
