package import TandemAPI
import TandemCommandSupport

extension MessageRetention.Rule {
    package func warnIfIneffective() {
        guard state == .noKeepConsumer else { return }
        StandardError.write(
            """
            Warning: --until-handled of the rule \(PlainText.line(name)) can remove nothing, because no \
            consumer with keep receives its recipients.
            Run tandem queue create RECIPIENT, or for an existing queue: \
            tandem queue set NAME --keep true
            """
        )
    }
}
